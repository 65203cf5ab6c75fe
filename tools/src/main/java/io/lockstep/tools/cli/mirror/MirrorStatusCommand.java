package io.lockstep.tools.cli.mirror;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.views.MirrorViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.MirrorRow;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code lockstep mirror status}. Confined to the main thread. */
@Command(
    name = "status",
    description = {
      "Lists the mirrors in this cluster, and those that follow its volumes.",
      "COPY OF: when the source made the snapshot that was copied last. LAG: the age of that"
          + " snapshot. CHECKED: the end of the last whole comparison.",
      "It exits with 1 if a mirror lags by more than three intervals, differs from its source, or has"
          + " paused because its source went back in time."
    },
    footer = {"", "Example: lockstep mirror status photos --output json"})
final class MirrorStatusCommand implements Callable<Integer> {
  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Parameters(paramLabel = "NAME", arity = "0..1", description = "show only this volume")
  private @Nullable VolumeName volume;

  @Override
  public Integer call() throws UserError, Outcome {
    try (AdminConnection connection = cluster.connect()) {
      if (volume != null) {
        volume.find(connection);
      }
      List<MirrorRow> rows =
          connection.status(ClusterOptions.ASK_NS).getMirrorsList().stream()
              .filter(row -> volume == null || row.getVolume().equals(volume.text()))
              .toList();
      output.print(
          rows.stream().map(MirrorViews::view).toList(),
          MirrorViews.mirrors(rows),
          MirrorViews.followers(rows));
      List<Finding> ill = MirrorViews.findings(rows, "");
      ill.forEach(each -> output.err().println(each.causeLine()));
      return output.explain(ill);
    }
  }
}
