package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.FilesView;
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
    footer = {"", "Example: lockstep top --interval 5"})
final class TopCommand implements Callable<Integer> {
  private static final String CLEAR_SCREEN = "\033[H\033[J";

  /** Mounts report once a second, so a shorter sample could miss them. */
  private static final Quantity INTERVAL = Quantity.millis("2s", "1h");

  /** Mounts need two renewals to begin counting by file and to report. */
  private static final long FILES_START_MS = 3_000;

  /** The cluster stops counting by file if nobody asks, so a long pause is made of such steps. */
  private static final long FILES_STEP_MS = 10_000;

  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Option(
      names = "--interval",
      paramLabel = "TIME",
      defaultValue = "2s",
      description = "how long a sample lasts (default: ${DEFAULT-VALUE})")
  private String interval;

  @Option(
      names = "--files",
      description =
          "show the busiest files instead, and those that change hands between"
              + " mounts most often (TURNS/S); counting begins with this command, and the rates"
              + " cover at most the last 5 s")
  private boolean files;

  @Override
  public Integer call() throws UserError, Outcome, InterruptedException {
    long intervalMs = INTERVAL.parse("--interval", interval);
    boolean live = Terminal.isStdout() && !output.isJson();
    try (AdminConnection connection = cluster.connect()) {
      if (files) {
        showFiles(connection, intervalMs, live);
        return 0;
      }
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

  private void showFiles(AdminConnection connection, long intervalMs, boolean live)
      throws UserError, Outcome, InterruptedException {
    FilesView view = readFiles(connection);
    do {
      long pauseMs = view.counted() ? intervalMs : Math.max(intervalMs, FILES_START_MS);
      for (long leftMs = pauseMs; leftMs > 0; leftMs -= FILES_STEP_MS) {
        TimeUnit.MILLISECONDS.sleep(Math.min(leftMs, FILES_STEP_MS));
        view = readFiles(connection);
      }
      output.out().print(live ? CLEAR_SCREEN : "");
      output.print(view, view.tables());
      if (!view.note().isEmpty()) {
        output.err().println("lockstep: " + Words.oneLine(view.note()));
        output.err().flush();
      }
    } while (live);
  }

  private static FilesView readFiles(AdminConnection connection) throws Outcome {
    return FilesView.read(connection, connection.status(ClusterOptions.ASK_NS));
  }
}
