package io.lockstep.tools.cli;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Upgrade;
import io.lockstep.wire.message.ClusterStatusReply;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code lockstep cluster upgrade}. Confined to the main thread. */
@Command(
    name = "upgrade",
    description = {
      "Completes an upgrade by turning on the new features of this version.",
      "All masters, storage daemons and mounts must already run this version. Afterwards, older"
          + " versions are refused, and cannot open the data. This cannot be undone."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep cluster upgrade"})
final class UpgradeCommand implements Callable<Integer> {
  record UpgradeView(int level, int formerLevel) {}

  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Override
  public Integer call() throws UserError, Outcome {
    try (AdminConnection connection = cluster.connectToDestroy()) {
      print(new UpgradeView(FeatureLevel.HIGHEST, Upgrade.run(connection, 0)));
      return 0;
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      throw UserError.failed(
          "%s; next: start each process with the new version, or remove it if it is gone for good;"
              + " to see them: lockstep doctor%s",
          e.getMessage(), cluster.words());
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
    if (status.getLevel() != 0 && status.getLevel() < FeatureLevel.HIGHEST) {
      err.printf(
          "the cluster is at feature level %d of %d; when all processes run the new version:"
              + " lockstep cluster upgrade%s%n",
          status.getLevel(), FeatureLevel.HIGHEST, cluster.words());
      err.flush();
    }
  }
}
