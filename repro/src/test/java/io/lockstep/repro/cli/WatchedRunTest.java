package io.lockstep.repro.cli;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.OutputOptions;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class WatchedRunTest {
  private static void failAfter(boolean verdict) throws Exception {
    CommandLine storm =
        ReproMain.commandLine("repro")
            .getSubcommands()
            .get("repro")
            .getSubcommands()
            .get("mount-storm");
    WatchedRun.watch(
        (OutputOptions) storm.getMixins().get("output"),
        0,
        report -> {},
        (onStep, onReport) -> {
          if (verdict) {
            onReport.accept("ok");
          }
          throw UserError.failed("too slow");
        });
  }

  @Test
  void stepThatFailsIsInconclusive() {
    assertThatThrownBy(() -> failAfter(false))
        .hasMessage("INCONCLUSIVE: too slow; the last step: the start");
  }

  @Test
  void cleanUpThatFailsGivesNoSecondVerdict() {
    assertThatThrownBy(() -> failAfter(true)).hasMessage("too slow");
  }
}
