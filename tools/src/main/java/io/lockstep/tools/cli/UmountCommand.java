package io.lockstep.tools.cli;

import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.RootOwner;
import io.lockstep.tools.process.MountPoint;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep umount DIR}. Confined to the main thread. */
@Command(
    name = "umount",
    description = {"Unmounts.", "Waits until everything written there has reached the replicas."},
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep umount ~/photos"})
final class UmountCommand implements Callable<Integer> {
  private static final long END_NS = TimeUnit.SECONDS.toNanos(35);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(10);

  @Parameters(paramLabel = "DIR", description = "a mount of Lockstep")
  private Path directory;

  @Option(
      names = "--lazy",
      description = "also if it is in use: it ends when its last user closes it")
  private boolean lazy;

  @Option(
      names = "--force",
      description = "kills the mount's process; what it has not written is lost")
  private boolean force;

  @Override
  public Integer call() throws UserError, IOException {
    MountPoint mount = new MountPoint(directory);
    Optional<MountTable.Row> row = MountTable.read().on(mount.directory());
    if (row.isEmpty()) {
      throw UserError.failed("nothing is mounted on %s", mount.directory());
    }
    if (!row.get().type().equals(MountTable.LOCKSTEP)) {
      throw UserError.failed(
          "%s is a mount of type %s, not one of Lockstep", mount.directory(), row.get().type());
    }
    refuseIfOfAnother(row.get(), RootOwner.ofThisUser().getUid());
    Optional<ProcessIdentity> process =
        MountRecord.find(ClusterDirectory.state(), mount.directory());
    Optional<ProcessIdentity> keeper =
        MountRecord.keptOn(ClusterDirectory.state(), mount.directory())
            .flatMap(ReadyFile::liveKeeper);
    if (force) {
      // First, or it would start a successor.
      keeper.ifPresent(ProcessIdentity::terminate);
      process.ifPresent(ProcessIdentity::kill);
    }
    mount.unmount(force ? MountPoint.How.FORCE : lazy ? MountPoint.How.LAZY : MountPoint.How.PLAIN);
    for (ProcessIdentity each : Stream.concat(process.stream(), keeper.stream()).toList()) {
      if (!lazy && !awaitEnd(each)) {
        throw UserError.failed(
            "unmounted, but process %d is still writing after %d s; see its log",
            each.pid(), TimeUnit.NANOSECONDS.toSeconds(END_NS));
      }
    }
    if (process.isPresent()
        && Files.deleteIfExists(
            MountRecord.lossOf(ClusterDirectory.state(), process.get().pid()))) {
      throw UserError.failed(
          "unmounted, but the last changes or closed files may be lost: see the log of the mount, and"
              + " write them again");
    }
    return 0;
  }

  /** Refuses the mount of another user, with a clearer message than that of fusermount. */
  static void refuseIfOfAnother(MountTable.Row mount, int user) throws UserError {
    if (user != 0 && user != mount.owner()) {
      throw UserError.failed(
          "%s was mounted by user %d: only he and root may unmount it",
          mount.directory(), mount.owner());
    }
  }

  private static boolean awaitEnd(ProcessIdentity process) {
    long deadlineNs = System.nanoTime() + END_NS;
    while (process.isAlive()) {
      if (System.nanoTime() - deadlineNs >= 0) {
        return false;
      }
      LockSupport.parkNanos(POLL_NS);
    }
    return true;
  }
}
