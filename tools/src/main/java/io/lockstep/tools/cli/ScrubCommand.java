package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.check.ScrubRun;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.SizeFindings;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.VolumeRow;
import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code lockstep scrub}. Confined to the main thread. */
@Command(
    name = "scrub",
    description = {
      "Finds and repairs damaged blocks of a volume or storage daemon.",
      "It compares each block with its checksum, and replaces a damaged block with a good copy"
          + " from another replica. Each daemon also does this by itself at a limited rate, by default"
          + " once a week.",
      "Exit code 1 if a damaged block has no good copy, a file has a wrong size, or the scrub"
          + " could not finish."
    },
    footer = {"", "Example: lockstep scrub demo"})
final class ScrubCommand implements Callable<Integer> {
  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Parameters(paramLabel = "NAME", description = "name of a volume or storage daemon")
  private String name;

  @Override
  public Integer call() throws UserError, Outcome {
    try (AdminConnection connection = cluster.connect()) {
      ClusterStatusReply status = connection.status(ClusterOptions.ASK_NS);
      ScrubRun run = new ScrubRun(connection, Terminal.progress(output.err()));
      List<ScrubRun.Result> results = run(run, connection, status);
      Table table =
          new Table("VOLUME", "STORAGE", "FILES", "READ", "WRONG", "REPAIRED", "LOST", "NOTE");
      Map<List<String>, ScrubRun.Result> lines = new LinkedHashMap<>();
      results.forEach(each ->
          lines.merge(
              List.of(volume(status, each.set()), each.storage(), each.problem()),
              each,
              ScrubCommand::sum));
      for (ScrubRun.Result each : lines.values()) {
        table.row(
            volume(status, each.set()),
            each.storage(),
            each.files(),
            Words.bytes(each.bytes()),
            each.wrong(),
            each.repaired(),
            each.lost(),
            each.problem());
      }
      output.print(results, table);
      boolean right = scrubSizes(run, connection, results);
      return right && results.stream().allMatch(each -> each.problem().isEmpty())
          ? 0
          : ExitCodes.FAILED;
    }
  }

  /** False if a size is wrong, or could not be compared. */
  private boolean scrubSizes(
      ScrubRun run, AdminConnection connection, List<ScrubRun.Result> results) {
    PrintWriter err = output.err();
    boolean right = true;
    try {
      for (long set : results.stream().map(ScrubRun.Result::set).distinct().toList()) {
        for (Finding each : SizeFindings.of(connection, run.sizes(set), cluster.words())) {
          each.lines().forEach(err::println);
          right = false;
        }
      }
    } catch (Outcome e) {
      err.println("lockstep: sizes were not compared: " + e.getMessage());
      right = false;
    }
    err.flush();
    return right;
  }

  private List<ScrubRun.Result> run(
      ScrubRun run, AdminConnection connection, ClusterStatusReply status)
      throws UserError, Outcome {
    Optional<VolumeRow> volume =
        status.getVolumesList().stream().filter(row -> row.getName().equals(name)).findFirst();
    if (volume.isPresent()) {
      return run.volume(new VolumeName(name).find(connection));
    }
    DaemonRow daemon = StorageAdmin.find(status, name);
    return run.daemon(Words.name(daemon.getName(), daemon.getDaemon()), daemon.getAddress());
  }

  /** The table has one line for the replicas of a volume on a daemon. */
  private static ScrubRun.Result sum(ScrubRun.Result a, ScrubRun.Result b) {
    return new ScrubRun.Result(
        a.storage(),
        a.set(),
        a.files() + b.files(),
        a.bytes() + b.bytes(),
        a.wrong() + b.wrong(),
        a.repaired() + b.repaired(),
        a.lost() + b.lost(),
        a.problem());
  }

  private static String volume(ClusterStatusReply status, long set) {
    return status.getVolumesList().stream()
        .filter(row -> row.getSetsList().stream().anyMatch(each -> each.getSet() == set))
        .map(VolumeRow::getName)
        .findFirst()
        .orElse("-");
  }
}
