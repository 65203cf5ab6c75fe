package io.lockstep.tools.cli;

import io.lockstep.fs.fuse.KilledMount;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.RootOwner;
import io.lockstep.tools.local.LateMount;
import io.lockstep.tools.mounts.MountCopies;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.mounts.MountServer;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.StoppedMount;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code lockstep umount DIR}. Confined to the main thread. */
@Command(
    name = "umount",
    description = {
      "Unmounts a volume.",
      "Waits until everything written there has reached the replicas. Exit code 1 if that takes"
          + " over 35 s, or if changes may be lost."
    },
    footer = {"", "Example: lockstep umount ~/photos"})
final class UmountCommand implements Callable<Integer> {
  private static final long END_NS = TimeUnit.SECONDS.toNanos(35);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(10);

  @Spec private CommandSpec spec;

  @Parameters(paramLabel = "DIR", description = "the mount point")
  private Path directory;

  @Option(
      names = "--lazy",
      description =
          "detach the mount even if it is in use, and do not wait; its process ends when no program"
              + " uses it any more")
  private boolean lazy;

  @Option(
      names = "--force",
      description = "kill the mount's process; changes that it has not yet sent are lost")
  private boolean force;

  @Override
  public Integer call() throws UserError, IOException {
    MountPoint mount = new MountPoint(directory);
    boolean waited =
        !mount.isThere() && LateMount.tryCancel(ClusterDirectory.state(), mount.directory());
    Optional<MountTable.Row> row = MountTable.read().on(mount.directory());
    boolean freed = force && tryFreeKilled(mount, row);
    Optional<StoppedMount> stopped = StoppedMount.on(ClusterDirectory.state(), mount.directory());
    if (stopped.isPresent()) {
      stopped.get().forget(ClusterDirectory.state());
      if (!mount.isThere() && !stopped.get().restored()) {
        return 0;
      }
    }
    if ((waited || freed) && !mount.isThere()) {
      return 0;
    }
    if (row.isEmpty()) {
      throw UserError.failed("nothing is mounted on %s", mount.directory());
    }
    if (!row.get().isLockstep()) {
      throw UserError.failed(
          "%s is a mount of type %s, not one of Lockstep", mount.directory(), row.get().type());
    }
    refuseIfOfAnother(row.get(), RootOwner.ofThisUser().getUid());
    Optional<MountServer> server = MountServer.of(row.get());
    if (force) {
      server.ifPresent(MountServer::kill);
      mount.unmount(MountPoint.How.FORCE);
      if (server.isPresent() && !lazy) {
        awaitEnd(server.get());
      }
    } else if (lazy) {
      mount.unmount(MountPoint.How.LAZY);
    } else {
      unmountAndWait(mount, server, MountCopies.of(row.get()));
    }
    return 0;
  }

  /** A user who follows the advice of doctor must not lose the work of a newer mount there. */
  private static boolean tryFreeKilled(MountPoint mount, Optional<MountTable.Row> row)
      throws UserError, IOException {
    List<KilledMount> freed = mount.freeKilled();
    if (!freed.isEmpty()
        && mount.isThere()
        && row.isPresent()
        && freed.stream().noneMatch(killed -> killed.connection() == row.get().device())) {
      throw UserError.failed(
          "the killed mount of process %d is freed, but %s has another mount now, which stays; to"
              + " end that one, too, repeat this command",
          freed.getFirst().pid(), mount.directory());
    }
    return !freed.isEmpty();
  }

  private void unmountAndWait(MountPoint mount, Optional<MountServer> server, MountCopies copies)
      throws UserError, IOException {
    mount.unmount(MountPoint.How.PLAIN);
    Optional<String> copy = copies.remaining();
    if (server.isEmpty()) {
      note("its process had died or cannot be seen: its last changes may not be written");
    } else if (copy.isPresent()) {
      note("it stays mounted on " + copy.get() + ": the last umount waits until all is written");
    } else {
      awaitEnd(server.get());
      if (server.get().takeLoss()) {
        throw UserError.failed(
            "unmounted, but the last changes or closed files may be lost: see the log of the mount, and"
                + " write them again");
      }
    }
  }

  private void note(String text) {
    spec.commandLine().getErr().println("lockstep: unmounted, but " + Words.oneLine(text));
  }

  /** Refuses the mount of another user, with a clearer message than that of fusermount. */
  static void refuseIfOfAnother(MountTable.Row mount, int user) throws UserError {
    if (user != 0 && user != mount.owner()) {
      throw UserError.failed(
          "%s was mounted by user %d: only he and root may unmount it",
          mount.directory(), mount.owner());
    }
  }

  private static void awaitEnd(MountServer server) throws UserError {
    for (ProcessIdentity process : server.processes()) {
      long deadlineNs = System.nanoTime() + END_NS;
      while (process.isAlive()) {
        if (System.nanoTime() - deadlineNs >= 0) {
          throw UserError.failed(
              "unmounted, but process %d is still writing after %d s: it ends when the cluster has all"
                  + " its changes, which may be lost if you kill it or shut down",
              process.pid(), TimeUnit.NANOSECONDS.toSeconds(END_NS));
        }
        LockSupport.parkNanos(POLL_NS);
      }
    }
  }
}
