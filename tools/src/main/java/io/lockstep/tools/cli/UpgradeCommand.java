package io.lockstep.tools.cli;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.AbsentClients;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Clients;
import io.lockstep.tools.cluster.Upgrade;
import io.lockstep.wire.message.ClusterStatusReply;
import java.io.PrintWriter;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep cluster upgrade}. Confined to the main thread. */
@Command(
    name = "upgrade",
    description = {
      "Completes an upgrade by turning on the new features of this version.",
      "All masters, storage daemons and mounts must already run this version. Afterwards, older"
          + " versions are refused, and cannot open the data. This cannot be undone.",
      "Below feature level 6, it migrates the cluster: all volumes must be unmounted, and masters"
          + " and storage daemons that are away do not prevent it.",
      "Otherwise it first names the clients that have no mount now, whose version it cannot see. On a terminal, it"
          + " changes nothing if a mount of an older version has lost contact within the last day."
    },
    footer = {"", "Example: lockstep cluster upgrade"})
final class UpgradeCommand implements Callable<Integer> {
  record UpgradeView(int level, int formerLevel) {}

  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Option(
      names = "--force",
      description =
          "upgrade even if an older mount is away, or was never unmounted; its unsent work is then lost")
  private boolean force;

  @Override
  public Integer call() throws UserError, Outcome {
    try (AdminConnection connection = cluster.connectToDestroy()) {
      OptionalInt migrated = maybeMigrate(connection);
      int former = migrated.isPresent() ? migrated.getAsInt() : raise(connection);
      print(new UpgradeView(FeatureLevel.HIGHEST, former));
      return 0;
    } catch (Outcome e) {
      if (e.code() == ErrorCode.RESOURCE_BUSY) {
        throw UserError.failed(
            "nothing was changed, because %s; next: if one still runs, start the former version"
                + " again and unmount it; or give up their unsent work: lockstep cluster upgrade"
                + " --force%s",
            e.getMessage(), cluster.words());
      }
      if (e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      throw UserError.failed(
          "%s; next: start each process with the new version, or remove it if it is gone for good;"
              + " to see them: lockstep doctor%s",
          e.getMessage(), cluster.words());
    }
  }

  private OptionalInt maybeMigrate(AdminConnection connection) throws Outcome, UserError {
    try {
      return Upgrade.maybeMigrate(connection, force);
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      throw UserError.failed(
          "%s; next: %s%s", e.getMessage(), FeatureLevel.TWO_WAYS, cluster.words());
    }
  }

  private int raise(AdminConnection connection) throws Outcome, UserError {
    nameAbsent(connection);
    return Upgrade.run(connection, 0);
  }

  /** The masters check only what is connected. */
  private void nameAbsent(AdminConnection connection) throws Outcome, UserError {
    int level = connection.status(ClusterOptions.ASK_NS).getLevel();
    if (level >= FeatureLevel.HIGHEST) {
      return;
    }
    AbsentClients absent = AbsentClients.of(Clients.list(connection), FeatureLevel.HIGHEST);
    absent.warnings().forEach(text -> output.err().println("warning: " + Words.oneLine(text)));
    output.err().flush();
    // A mount that was killed looks the same, and scripts have always got past that.
    if (!absent.oldMounts().isEmpty() && !force && Terminal.isStderr()) {
      throw UserError.failed(
          "nothing was changed, because an older mount is away; next: bring it back and unmount it,"
              + " or give up its unsent work: lockstep cluster upgrade --force%s",
          cluster.words());
    }
  }

  private void print(UpgradeView view) {
    if (output.isJson()) {
      output.print(view);
      return;
    }
    String when = view.formerLevel() < view.level() ? "now" : "already";
    output.out().println("the cluster is " + when + " at feature level " + view.level());
    output.out().flush();
  }

  /** Says that an upgrade is not ended. That is no fault: it keeps the way back open. */
  static void maybeRemind(ClusterStatusReply status, ClusterOptions cluster, PrintWriter err) {
    if (status.getLevel() < FeatureLevel.HIGHEST) {
      err.printf(
          "the cluster is at feature level %d of %d; when all processes run the new version:"
              + " lockstep cluster upgrade%s%n",
          status.getLevel(), FeatureLevel.HIGHEST, cluster.words());
      err.flush();
    }
  }
}
