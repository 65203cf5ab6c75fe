package io.lockstep.tools.cli;

import io.lockstep.fs.handover.Keeper;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.process.Successor;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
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

/** {@code lockstep mount upgrade DIR|--all}. Confined to the main thread. */
@Command(
    name = "upgrade",
    description = {
      "Upgrades a running mount to this version of Lockstep, without unmounting.",
      "Programs wait for a moment and lose nothing. The volume must have been mounted with -o handover."
    },
    footer = {"", "Example: lockstep mount upgrade ~/photos"})
final class MountUpgradeCommand implements Callable<Integer> {
  /** Stands in for {@code mount}, which would insist on its own arguments. */
  @Command(name = "mount", subcommands = MountUpgradeCommand.class)
  static final class Parent {}

  /** Longer than a keeper waits for a successor. */
  private static final long END_NS = TimeUnit.SECONDS.toNanos(45);

  private static final long START_NS = TimeUnit.SECONDS.toNanos(5);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(50);

  @Spec private CommandSpec spec;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "the mount point of one of your mounts")
  private Path directory;

  @Option(
      names = "--all",
      description = "upgrade all your mounts on this machine that have -o handover")
  private boolean all;

  static boolean isNamedBy(List<String> words) {
    return Collections.indexOfSubList(words, List.of("mount", "upgrade")) == words.indexOf("mount");
  }

  @Override
  public Integer call() throws UserError, IOException {
    if (all == (directory != null)) {
      throw UserError.misuse("upgrade what? give either DIR or --all");
    }
    List<ReadyFile> mounts =
        all ? MountRecord.kept(ClusterDirectory.state()) : List.of(find(new MountPoint(directory)));
    PrintWriter out = spec.commandLine().getOut();
    if (mounts.isEmpty()) {
      out.println("no mount of this user has -o handover");
    }
    List<String> failures = new ArrayList<>();
    for (ReadyFile mount : mounts) {
      try {
        out.printf(
            "%s: process %d has taken over from %d%n",
            Words.oneLine(mount.address()), upgrade(mount), mount.process().pid());
      } catch (UserError e) {
        // One mount that is too busy must not keep the others at the old version.
        failures.add(e.getMessage());
      }
    }
    if (!failures.isEmpty()) {
      throw UserError.failed("%s", String.join("; ", failures));
    }
    return 0;
  }

  private static ReadyFile find(MountPoint point) throws UserError, IOException {
    if (!point.isThere()) {
      throw UserError.failed("no volume is mounted on %s", point.directory());
    }
    return MountRecord.keptOn(ClusterDirectory.state(), point.directory())
        .orElseThrow(() ->
            UserError.failed(
                "the mount on %s has no keeper of this user: unmount it, then mount it with -o handover",
                point.directory()));
  }

  /** Returns the pid of the successor, when it serves. */
  private static long upgrade(ReadyFile mount) throws UserError, IOException {
    ProcessHandle keeper =
        mount.liveKeeper().flatMap(ProcessIdentity::handle).orElseThrow(() -> failed(mount));
    if (!mount.process().isAlive() || starting(keeper, mount).isPresent()) {
      throw UserError.failed(
          "another process is taking over %s: try again in a moment", mount.address());
    }
    new Keeper(keeper).upgrade(Successor.program());
    long startNs = System.nanoTime();
    Optional<ProcessIdentity> started = Optional.empty();
    while (started.isEmpty() && System.nanoTime() - startNs < START_NS) {
      LockSupport.parkNanos(POLL_NS);
      started = starting(keeper, mount);
    }
    // If this one fails after the predecessor has ended, the keeper starts the former version
    // again.
    ProcessIdentity successor = started.orElseThrow(() -> failed(mount));
    while (successor.isAlive() && System.nanoTime() - startNs < END_NS) {
      if (MountRecord.live(ClusterDirectory.state()).stream()
          .anyMatch(ready -> ready.process().equals(successor))) {
        return successor.pid();
      }
      LockSupport.parkNanos(POLL_NS);
    }
    throw failed(mount);
  }

  private static Optional<ProcessIdentity> starting(ProcessHandle keeper, ReadyFile mount) {
    return keeper
        .children()
        .flatMap(child -> ProcessIdentity.of(child.pid()).stream())
        .filter(child -> !child.equals(mount.process()))
        .findFirst();
  }

  private static UserError failed(ReadyFile mount) {
    return UserError.failed(
        "%s was not upgraded%s; the log of the mount says why, by default in %s",
        mount.address(),
        mount.process().isAlive() ? ", and its process goes on" : "",
        MountRecord.directory(ClusterDirectory.state()));
  }
}
