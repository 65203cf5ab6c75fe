package io.lockstep.tools.cli.views;

import io.lockstep.tools.cli.output.Age;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.WideOption;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.wire.message.EagerLockRow;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.LeaseRow;
import io.lockstep.wire.message.TokenMessage;
import java.util.List;
import java.util.Map;

/** The output of {@code lockstep lock}, as tables and as JSON. Immutable. */
public final class LockViews {
  private LockViews() {}

  /** One lease on a file, as lockd reports it. */
  public record LeaseView(
      long inode,
      String volume,
      String file,
      String state,
      String mode,
      long session,
      long lease,
      String token,
      long ageMs,
      int owners,
      int waiters,
      String wanted,
      String host,
      int pid,
      String mountPoint,
      String holder,
      String lastEnd) {
    public static LeaseView of(LeaseRow row, FileNames names) {
      FileNames.Name name = names.of(row.getInode());
      return new LeaseView(
          names.fileOf(row.getInode()),
          name.volume(),
          name.path(),
          row.getState(),
          row.getMode().name(),
          row.getSession(),
          row.getLease(),
          tokenText(row.getToken()),
          row.getAgeMs(),
          row.getOwners(),
          row.getWaiters(),
          modeText(row.getWanted()),
          row.getHost(),
          row.getPid(),
          row.getMountPoint(),
          row.getHolder(),
          row.getLastEnd());
    }
  }

  /** One lease on a directory, as lockd reports it. */
  public record DirectoryLeaseView(
      long directory,
      String volume,
      String path,
      String state,
      long session,
      long lease,
      long ageMs,
      int owners,
      int waiters,
      String host,
      int pid,
      String mountPoint,
      String holder) {
    public static DirectoryLeaseView of(LeaseRow row, FileNames names) {
      return new DirectoryLeaseView(
          row.getInode(),
          row.getVolume(),
          names.of(row.getInode()).path(),
          row.getState(),
          row.getSession(),
          row.getLease(),
          row.getAgeMs(),
          row.getOwners(),
          row.getWaiters(),
          row.getHost(),
          row.getPid(),
          row.getMountPoint(),
          row.getHolder());
    }
  }

  /** The leases that were ended by force, in their state before. */
  public record ClearView(List<LeaseView> leases, List<DirectoryLeaseView> directories) {}

  /** A lock of an application, or its request for one. */
  public record FileLockView(
      long inode,
      String volume,
      String file,
      String kind,
      boolean write,
      long start,
      long end,
      boolean waiting,
      long ageMs,
      long session,
      long owner,
      int pid,
      String holder) {
    public static FileLockView of(FileLockRow row, FileNames names) {
      FileNames.Name name = names.of(row.getInode());
      return new FileLockView(
          row.getInode(),
          name.volume(),
          name.path(),
          row.getFlock() ? "flock" : "fcntl",
          row.getWrite(),
          row.getStart(),
          row.getEnd(),
          row.getWaiting(),
          row.getAgeMs(),
          row.getSession(),
          row.getOwner(),
          row.getPid(),
          row.getHolder());
    }
  }

  /** All leases and locks, as lockd reports them. */
  public record ListView(
      List<LeaseView> leases,
      List<DirectoryLeaseView> directories,
      List<FileLockView> fileLocks,
      Map<String, Long> counters) {}

  /** One eager lock, as its mount reports it. */
  public record EagerLockView(
      long inode,
      String file,
      String state,
      String held,
      long lease,
      String token,
      long epoch,
      long cycle,
      List<String> owners,
      List<String> waiters,
      List<String> frozen,
      boolean timer,
      boolean release,
      boolean lost,
      int descriptors) {
    public static EagerLockView of(EagerLockRow row, FileNames names) {
      return new EagerLockView(
          names.fileOf(row.getInode()),
          names.of(row.getInode()).path(),
          row.getState(),
          modeText(row.getHeld()),
          row.getLease(),
          tokenText(row.getToken()),
          row.getEpoch(),
          row.getCycle(),
          row.getOwnersList(),
          row.getWaitersList(),
          row.getFrozenList(),
          row.getTimer(),
          row.getRelease(),
          row.getLost(),
          row.getDescriptors());
    }
  }

  /**
   * The eager locks of one mount.
   *
   * @param problem why the mount could not be asked; empty if it answered
   */
  public record MountView(
      long session,
      String host,
      int pid,
      String mountPoint,
      String problem,
      List<EagerLockView> locks,
      Map<String, Long> counters) {}

  /** The leases and locks, as lockd and as the mounts report them. */
  public record DumpView(
      List<LeaseView> leases,
      List<DirectoryLeaseView> directories,
      List<FileLockView> fileLocks,
      Map<String, Long> counters,
      List<MountView> mounts,
      List<MountWaits.WaitView> waiting) {}

  public static Table leases(List<LeaseView> rows, WideOption wide) {
    Table table =
        wide.table(
            List.of("VOLUME", "FILE", "LEASE", "STATE", "AGE", "WAITERS", "SESSION", "HOLDER"),
            "INODE",
            "ID",
            "TOKEN",
            "OWNERS",
            "LAST END");
    for (LeaseView row : rows) {
      table.row(
          wide.cells(
              List.of(
                  dash(row.volume()),
                  row.file(),
                  row.mode(),
                  row.wanted().isEmpty() ? row.state() : row.state() + " for " + row.wanted(),
                  Age.text(row.ageMs()),
                  row.waiters(),
                  row.session() == 0 ? "-" : row.session(),
                  dash(row.holder())),
              row.inode(),
              row.session() == 0 ? "-" : row.lease(),
              row.token(),
              row.owners(),
              dash(row.lastEnd())));
    }
    return table;
  }

  public static Table directories(List<DirectoryLeaseView> rows, WideOption wide) {
    Table table =
        wide.table(
            List.of("VOLUME", "DIRECTORY", "STATE", "AGE", "WAITERS", "SESSION", "HOLDER"),
            "INODE",
            "ID",
            "OWNERS");
    for (DirectoryLeaseView row : rows) {
      table.row(
          wide.cells(
              List.of(
                  dash(row.volume()),
                  row.path(),
                  row.state(),
                  Age.text(row.ageMs()),
                  row.waiters(),
                  row.session(),
                  dash(row.holder())),
              row.directory(),
              row.lease(),
              row.owners()));
    }
    return table;
  }

  public static Table fileLocks(List<FileLockView> rows, WideOption wide) {
    Table table =
        wide.table(
            List.of("VOLUME", "FILE", "LOCK", "TYPE", "BYTES", "STATE", "PID", "SESSION", "HOLDER"),
            "INODE");
    for (FileLockView row : rows) {
      String end = row.end() == Long.MAX_VALUE ? "" : String.valueOf(row.end());
      table.row(
          wide.cells(
              List.of(
                  dash(row.volume()),
                  row.file(),
                  row.kind(),
                  row.write() ? "WRITE" : "READ",
                  "[" + row.start() + "," + end + ")",
                  row.waiting() ? "WAITING " + Age.text(row.ageMs()) : "HELD",
                  row.pid(),
                  row.session(),
                  dash(row.holder())),
              row.inode()));
    }
    return table;
  }

  public static Table eagerLocks(List<EagerLockView> rows, WideOption wide) {
    Table table =
        wide.table(
            List.of(
                "FILE", "STATE", "HELD", "OWNERS", "TIMER", "RELEASE", "WAITERS", "FROZEN", "OPEN"),
            "INODE",
            "ID",
            "TOKEN");
    for (EagerLockView row : rows) {
      table.row(
          wide.cells(
              List.of(
                  row.file(),
                  row.lost() ? row.state() + " lost" : row.state(),
                  dash(row.held()),
                  dash(String.join(" ", row.owners())),
                  row.timer() ? "armed" : "-",
                  row.release() ? "flagged" : "-",
                  dash(String.join(" ", row.waiters())),
                  dash(String.join(" ", row.frozen())),
                  row.descriptors()),
              row.inode(),
              row.lease(),
              row.token()));
    }
    return table;
  }

  public static String dash(String text) {
    return text.isEmpty() ? "-" : text;
  }

  private static String tokenText(TokenMessage token) {
    return token.getTerm() + "." + token.getSequence();
  }

  private static String modeText(LeaseMode mode) {
    return mode == LeaseMode.LEASE_MODE_UNKNOWN ? "" : mode.name();
  }
}
