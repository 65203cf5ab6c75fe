package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.views.TopView;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.config.Quantity;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep top}. Confined to the main thread. */
@Command(
    name = "top",
    description = {
      "Shows what each volume, mount and disk is doing now.",
      "It shows operations and bytes per second, latencies (P50 is the median, P99 the 99th"
          + " percentile), and the progress of heals. On a terminal, it refreshes until Ctrl-C. In a"
          + " pipe, or as JSON, it prints one sample."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep top --interval 5"})
final class TopCommand implements Callable<Integer> {
  private static final String CLEAR_SCREEN = "\033[H\033[J";

  /** Mounts report once a second, so a shorter sample could miss them. */
  private static final Quantity INTERVAL = Quantity.millis("2s", "1h");

  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Option(
      names = "--interval",
      paramLabel = "TIME",
      defaultValue = "2s",
      description = "how long a sample lasts (default: ${DEFAULT-VALUE})")
  private String interval;

  @Override
  public Integer call() throws UserError, Outcome, InterruptedException {
    long intervalMs = INTERVAL.parse("--interval", interval);
    boolean live = Terminal.isStdout() && !output.isJson();
    try (AdminConnection connection = cluster.connect()) {
      TopView.Reading before = TopView.read(connection, connection.status(ClusterOptions.ASK_NS));
      do {
        TimeUnit.MILLISECONDS.sleep(intervalMs);
        TopView.Reading after = TopView.read(connection, connection.status(ClusterOptions.ASK_NS));
        TopView view = TopView.between(before, after);
        output.out().print(live ? CLEAR_SCREEN : "");
        output.print(view, view.tables());
        before = after;
      } while (live);
    }
    return 0;
  }
}
