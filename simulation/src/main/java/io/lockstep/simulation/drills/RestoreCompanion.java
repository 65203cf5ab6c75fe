package io.lockstep.simulation.drills;

/** Something that goes on beside {@link BusyRestores}, and must outlive them. */
public interface RestoreCompanion {
  /** The cluster is at rest, and has no backup yet. */
  default void prepare() {}

  /** The mounts run, and the first backup is taken. */
  default void start() {}

  /** Called at random times. Any process may be down. */
  void disturb();

  /** A restored master has begun to lead. */
  default void onRestored() {}

  /** The restores are over, and all daemons run. Returns when the companion's work has ended. */
  void stop();

  /** The cluster is at rest again. */
  default void check() {}
}
