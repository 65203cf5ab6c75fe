package io.lockstep.simulation.explore;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.List;
import java.util.Locale;

/**
 * How far one search about sizes goes. Syncs, reports and post-ops have no bound, nor have leases
 * before the last change. Immutable.
 *
 * @param changes appends and truncations of both mounts together
 * @param faults in any mix of the {@code kinds}
 * @param patient whether a mount keeps its change when its lease ends, and takes another (P33)
 */
record SizeBounds(int changes, int faults, List<Fault> kinds, boolean patient) {
  enum Fault {
    /** A mount gives up a report, or its lease. What it has sent may still arrive. */
    TIMEOUT,
    /** A mount dies. What it has sent may still arrive. */
    DEAD_MOUNT,
    /** A new lockd begins, perhaps after the lease has run out. */
    LOST_MASTER,
    /** All members restart, and each loses any number of its last unsynced changes. */
    POWER_CUT;

    /** As on the command line. */
    @JsonValue
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  static final int MAX = 5;

  /** The default searches, the small ones first. */
  static final List<SizeBounds> DEFAULT =
      List.of(
          new SizeBounds(2, 1),
          new SizeBounds(1, 4),
          new SizeBounds(3, 1),
          new SizeBounds(2, 1, List.of(Fault.values()), true));

  SizeBounds(int changes, int faults) {
    this(changes, faults, List.of(Fault.values()), false);
  }

  @Override
  public String toString() {
    String only = kinds.containsAll(List.of(Fault.values())) ? "" : " of " + kinds;
    return count(changes, "change")
        + ", "
        + count(faults, "fault")
        + only
        + (patient ? ", hard mounts" : "");
  }

  private static String count(int count, String name) {
    return count + " " + name + (count == 1 ? "" : "s");
  }
}
