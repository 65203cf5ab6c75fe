package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterSurvey;
import io.lockstep.tools.rollout.SafetyMargin;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code lockstep cluster spare}. Confined to the main thread. */
@Command(
    name = "spare",
    description = {
      "Says whether the cluster can do without a machine now, for example for a reboot.",
      "Exit code 0 if all other masters and replicas are healthy, and enough to keep the"
          + " cluster working; 1 otherwise."
    },
    footer = {"", "Example: lockstep cluster spare oak"})
final class SpareCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;

  @Parameters(
      paramLabel = "MACHINE",
      description = "name of the machine, as lockstep cluster status --wide shows it")
  private String machine;

  @Override
  public Integer call() throws UserError, Outcome {
    try (AdminConnection connection = cluster.connect()) {
      SafetyMargin found = ClusterSurvey.of(connection);
      if (!found.machines().contains(machine)) {
        throw UserError.failed(
            "there is no machine '%s'; those of this cluster are %s",
            machine, String.join(", ", found.machines()));
      }
      Optional<String> objection = found.objectionToLosing(Set.of(machine));
      if (objection.isPresent()) {
        throw UserError.failed("the cluster cannot spare %s: %s", machine, objection.get());
      }
    }
    spec.commandLine().getOut().println("the cluster can spare " + machine);
    spec.commandLine().getOut().flush();
    return 0;
  }
}
