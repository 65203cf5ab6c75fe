package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.raft.LogCheck;
import io.lockstep.metadata.raft.LogRepair;
import io.lockstep.metadata.raft.LogRepair.Damage;
import io.lockstep.metadata.raft.MasterFiles;
import io.lockstep.metadata.raft.StateRepair;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.health.StartWatch;
import io.lockstep.wire.message.ClusterStatusReply;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code lockstep master repair}. Confined to the main thread. */
@Command(
    name = "repair",
    description = {
      "Repairs the directory of a master that cannot start. Run it on the machine of that master.",
      "If a power cut has left an unfinished entry at the end of the master's log, that entry"
          + " is removed. Its change was never confirmed.",
      "Other damage can be repaired only while another master leads. The command then moves"
          + " this master's metadata aside, and the master copies it from the leader at its next"
          + " start.",
      "The old files are kept. If metadata might be lost, the command changes nothing and says why."
    },
    footer = {"", "Example: lockstep master repair --data /srv/master"})
final class MasterRepairCommand implements Callable<Integer> {
  @Spec private CommandSpec command;
  @Mixin private ClusterOptions cluster;

  @Option(
      names = "--data",
      paramLabel = "DIR",
      required = true,
      description = "the directory of the master")
  private Path data;

  @Option(
      names = "--force",
      description =
          "move the metadata aside even if it is undamaged. On a cluster's only master, remove an"
              + " unfinished log entry even if complete ones follow, which are then lost.")
  private boolean force;

  @Override
  public Integer call() throws IOException, UserError, Outcome {
    if (MasterFiles.maybeRenewIdentity(data)) {
      say("the file " + data.resolve("identity") + " is renewed: now start the master");
      return 0;
    }
    MasterDirectory.Glance known = MasterDirectory.glance(data);
    if (known.cluster() == 0) {
      Path aside = MasterDirectory.finishPutAside(data);
      if (aside != null) {
        sayThatItBeginsAnew(aside);
        return 0;
      }
      throw UserError.failed("%s is not the directory of a master", data);
    }
    // This also makes sure that the master does not run.
    try (MasterDirectory directory = MasterDirectory.open(data, 0, known.master())) {
      boolean readsState = readsState(directory);
      boolean mendsState =
          !readsState && known.others().isEmpty() && !LogCheck.ofFiles(directory).isDamaged();
      if (mendsState) {
        StateRepair.mend(directory, null, List.of());
        say("the database was damaged: the next start of the master makes it anew from the log");
        readsState = true;
      }
      Damage damage = LogRepair.find(directory, readsState);
      if (damage != null && damage.isUnfinished() && mayCut(known, damage)) {
        Path copy = LogRepair.cut(directory, damage);
        say(
            "entry "
                + damage.index()
                + " at the end of the log was never finished, and is cut off; "
                + copy
                + " is a copy of the log as it was: now start the master");
      } else {
        LogCheck log = readsState ? LogCheck.of(directory) : LogCheck.ofFiles(directory);
        boolean isDamaged = damage != null || log.isDamaged();
        if (mendsState && !isDamaged) {
          return 0;
        }
        checkThatAnotherLeads(
            known, isDamaged ? log.text() : "every entry of the log in " + data + " can be read");
        if (!isDamaged && !force && readsState) {
          throw UserError.failed(
              "all that this master has can be read, and may be the second copy of the newest names:"
                  + " nothing is changed; start the master, or repeat this with --force");
        }
        sayThatItBeginsAnew(directory.putAside());
      }
    }
    return 0;
  }

  /** RocksDB may spin on a damaged file. Then its thread is left to end with this command. */
  private boolean readsState(MasterDirectory directory) throws IOException {
    CompletableFuture<Boolean> reads = new CompletableFuture<>();
    StartWatch watch = StartWatch.begin(data, (_, _) -> reads.complete(false));
    try (watch) {
      return reads.completeAsync(() -> isSound(directory)).join();
    }
  }

  private static boolean isSound(MasterDirectory directory) {
    try {
      StateRepair.verify(directory);
    } catch (IOException _) {
      return false;
    }
    return LogRepair.readsState(directory);
  }

  /** Whole entries behind an unfinished one were written with it, or something else is wrong. */
  private boolean mayCut(MasterDirectory.Glance known, Damage damage) throws UserError {
    if (damage.following() == 0) {
      return true;
    }
    if (known.others().isEmpty() && !force) {
      throw UserError.failed(
          "entry %d of the log was never finished, but %d entries behind it can be read, and would be"
              + " lost: nothing is changed; cut them off with --force, or %s",
          damage.index(), damage.following(), restoreAdvice());
    }
    return known.others().isEmpty();
  }

  private String restoreAdvice() {
    return LogCheck.restoreAdvice(data)
        + "; if that fails, move "
        + data
        + " away and restore a backup: lockstep metadata restore BACKUP --data "
        + Shell.quote(data);
  }

  /** A master that leads has every entry that was ever confirmed. */
  private void checkThatAnotherLeads(MasterDirectory.Glance known, String found) throws UserError {
    if (known.others().isEmpty()) {
      throw UserError.failed(
          "%s, and there is no other master: nothing is changed; if the master does not start, %s",
          found, restoreAdvice());
    }
    ClusterStatusReply status;
    try (AdminConnection connection = cluster.connect()) {
      status = connection.status(ClusterOptions.ASK_NS);
    } catch (UserError | Outcome e) {
      throw UserError.failed(
          "%s, and no other master leads, so it may be the only one that has the newest names:"
              + " nothing is changed; start the other masters first (%s)",
          found, e.getMessage());
    }
    if (status.getCluster() != known.cluster()) {
      throw UserError.failed(
          "%s is of cluster %016x, and the masters that answer are of %016x: nothing is changed",
          data, known.cluster(), status.getCluster());
    }
  }

  private void sayThatItBeginsAnew(Path aside) {
    say(
        "what this master had is now in "
            + aside
            + ": start it again, and it copies everything from the others");
  }

  private void say(String line) {
    PrintWriter out = command.commandLine().getOut();
    out.println(Words.oneLine(line));
    out.flush();
  }
}
