package io.lockstep.simulation.outage;

import io.lockstep.simulation.cluster.MountNode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;

/**
 * One fault that ends by itself, and destroys nothing. Immutable.
 *
 * @param mount counts only if the kind singles one out
 */
record Outage(Kind kind, MountNode mount, long lastsNs) {
  enum Kind {
    MOUNT_CUT_OFF,
    MOUNT_STOPPED,
    /** The mount still reaches the members. */
    MOUNT_WITHOUT_MASTERS,
    /** The mount still reaches the masters. */
    MOUNT_WITHOUT_MEMBERS,
    /** The mount is cut off with the leader and a storage daemon, if the others can spare them. */
    MACHINE_CUT_OFF,
    NETWORK_AWAY,
    MASTERS_RESTART,
    /** Most or all storage daemons stop in order. */
    DAEMONS_RESTART
  }

  /** Whether the masters hear others, but not this mount. */
  boolean silences(MountNode other) {
    return other == mount && !hitsAll() && kind != Kind.MOUNT_WITHOUT_MEMBERS;
  }

  boolean holdsUp(MountNode other) {
    return other == mount || hitsAll();
  }

  private boolean hitsAll() {
    return kind == Kind.NETWORK_AWAY
        || kind == Kind.MASTERS_RESTART
        || kind == Kind.DAEMONS_RESTART;
  }

  static Outage any(Random random, MountNode mount) {
    List<Kind> kinds = new ArrayList<>(List.of(Kind.values()));
    Collections.addAll(kinds, Kind.MOUNT_CUT_OFF, Kind.MOUNT_CUT_OFF, Kind.MOUNT_STOPPED);
    return new Outage(kinds.get(random.nextInt(kinds.size())), mount, anyLengthNs(random));
  }

  /**
   * Mostly near a timer: the life of a session, a request's deadline, or the limits of a recall.
   */
  private static long anyLengthNs(Random random) {
    int ms =
        switch (random.nextInt(16)) {
          case 0, 1 -> random.nextInt(100, 8_000);
          case 2, 3, 4 -> random.nextInt(8_000, 11_500);
          case 5 -> random.nextInt(18_000, 33_000);
          case 6 -> random.nextInt(38_000, 45_000);
          case 7 -> random.nextInt(58_000, random.nextInt(4) == 0 ? 600_000 : 75_000);
          default -> random.nextInt(11_500, 17_000);
        };
    return TimeUnit.MILLISECONDS.toNanos(ms);
  }

  @Override
  public String toString() {
    return kind
        + (hitsAll() ? "" : " of " + mount.host().name())
        + " for "
        + lastsNs / 1_000_000
        + " ms";
  }
}
