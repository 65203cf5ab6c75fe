package io.lockstep.tools.cli.views;

import io.lockstep.metadata.growth.SlowDisks;
import io.lockstep.metadata.history.Thresholds;
import io.lockstep.tools.cli.output.Age;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import java.util.ArrayList;
import java.util.List;

/**
 * What is wrong with storage daemons that run: addresses at which the master cannot call them,
 * clocks that differ, and disks that fail, crawl or fill up. Immutable.
 */
public final class DaemonWarnings {
  /** A daemon with less room refuses most writes. */
  public static final long ROOM_BYTES_MIN = Thresholds.ROOM_BYTES_MIN;

  /** An error counts for so long. Heal tries a bad disk again at least once a minute. */
  public static final long RECENT_MS = Thresholds.RECENT_MS;

  /** A message may be on its way for a second or two. */
  private static final long CLOCKS_MS_MAX = 5_000;

  private DaemonWarnings() {}

  /** What findings about the disk of a daemon are about. */
  public static String disk(String daemon) {
    return "the disk of " + daemon;
  }

  public static List<Finding> of(ClusterStatusReply status) {
    List<Finding> found = new ArrayList<>();
    for (DaemonRow row : status.getDaemonsList()) {
      String name = Words.name(row.getName(), row.getDaemon());
      if (!row.getUnreachable().isEmpty()) {
        found.add(
            new Finding(
                name,
                "is heard, but the master cannot call it at " + row.getAddress(),
                row.getUnreachable(),
                "open that port for the other machines, or start the daemon with an address that they reach; if the port is open, the link may lose large packets: compare the MTU of both machines and their switch ports"));
      }
      if (!row.getAlive()) {
        continue;
      }
      if (Math.abs(row.getClockAheadMs()) > CLOCKS_MS_MAX) {
        found.add(clock(name, row.getClockAheadMs()));
      }
      long lowBytes = Thresholds.lowBytes(row.getCapacityBytes());
      if (!row.getDiskError().isEmpty() && row.getDiskErrorMsAgo() < RECENT_MS) {
        found.add(failing(name, row, remedies(row, status)));
      } else if (lacksInodes(row)) {
        found.add(
            new Finding(
                disk(name),
                "has no free inodes",
                "each file needs one of its "
                    + row.getInodes().getTotal()
                    + " inodes, and only a reserve is left, so its replicas take no new files",
                remedies(row, status).forFullDaemon()));
      } else if (Thresholds.areFew(row.getInodes())) {
        found.add(
            new Finding(
                "the inodes of " + name,
                "are few",
                row.getInodes().getFree()
                    + " of "
                    + row.getInodes().getTotal()
                    + " are left on its disk",
                remedies(row, status).forFullDaemon()));
      } else if (row.getFreeBytes() >= ROOM_BYTES_MIN && row.getFreeBytes() < lowBytes) {
        found.add(
            new Finding(
                "the space of " + name,
                "is low",
                Words.bytes(row.getFreeBytes())
                    + " of "
                    + Words.bytes(row.getCapacityBytes())
                    + " are left on its disk",
                remedies(row, status).forFullDaemon()));
      }
      if (row.hasSlow()) {
        found.add(
            new Finding(
                disk(name),
                "is slow",
                SlowDisks.inWords(row.getSlow())
                    + "; while it is in step, each fsync of its files waits for it",
                new SlowDiskAdvice(status, row).next(name, remedies(row, status))));
      }
    }
    return found;
  }

  static boolean lacksInodes(DaemonRow row) {
    return row.getInodes().getTotal() > 0 && row.getInodes().getFree() == 0;
  }

  private static Finding clock(String name, long aheadMs) {
    return new Finding(
        "the clock of " + name,
        String.format(
            "is %d s %s that of the master",
            Math.round(Math.abs(aheadMs) / 1e3), aheadMs > 0 ? "ahead of" : "behind"),
        "one of the two machines has a wrong time, so files get wrong times",
        "set the clocks, for example with chrony");
  }

  private static Finding failing(String name, DaemonRow row, Remedies remedies) {
    return new Finding(
        disk(name),
        "fails",
        "it answered " + Age.text(row.getDiskErrorMsAgo()) + " ago with: " + row.getDiskError(),
        remedies.forFailingDaemon(
            name,
            "look at dmesg on its machine; if the disk is bad, and the other replicas are well, stop "
                + name
                + ", start it with an empty directory on a good disk, and repeat this command"));
  }

  private static Remedies remedies(DaemonRow row, ClusterStatusReply status) {
    return Remedies.on(row.getMachine(), status.getLeader()).inClass(row.getDiskClass());
  }
}
