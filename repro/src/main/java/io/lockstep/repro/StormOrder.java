package io.lockstep.repro;

import java.util.List;

/** What the load of a storm asks of the process that serves the mounts. Immutable. */
enum StormOrder {
  /** Mounts a volume, as soon as its former mount is torn down. */
  MOUNT,
  /** The mount unmounts itself, as after SIGTERM. */
  STOP,
  /** {@code umount}. */
  PLAIN,
  /** {@code umount --lazy}. */
  LAZY,
  /** {@code umount --force}, but the process lives on. */
  FORCE,
  /**
   * Nothing is mounted. Starts the pruner, and notes the threads and descriptors of the process.
   */
  BEGIN,
  /** Nothing is mounted. Fails if the process has more threads or descriptors than at BEGIN. */
  END;

  static final List<StormOrder> UNMOUNTS = List.of(STOP, PLAIN, LAZY, FORCE);
}
