package io.lockstep.simulation.explore;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/**
 * Heal and settling in every order of events, with the tables of production and with wrong rows.
 */
class RepairExplorerTest {
  @ParameterizedTest
  @ValueSource(strings = {"--members 2", "--healing --faults 0"})
  @Tag("long")
  void noOrderBreaksAPromise(String bounds) {
    assertThat(run(0, bounds)).containsPattern("nothing violated in any of \\d{4,} states");
  }

  @ParameterizedTest
  @ValueSource(strings = {"--faults 1", "--healing", "--changes 2", "--members 2 --faults 2"})
  @Tag("soak")
  void noOrderOfMoreEventsBreaksAPromise(String bounds) {
    System.out.print(run(0, bounds));
  }

  /** The first six are past bugs. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "serves-residue --members 2 --faults 2 --kinds power,absence | wrong bytes",
        "undoes-settling --healing --kinds mount | wrong bytes",
        "drops-dirty-mark --kinds old | unmarked difference",
        "empties-lost-copy --members 2 --faults 2 --kinds sync,unreadable | last copy dropped",
        "gives-up-good-copy --members 2 --faults 2 --kinds absence,unreadable | last copy dropped",
        "grows-early --members 2 --faults 2 --kinds mount,absence | wrong bytes",
        "clears-residue --kinds power | wrong bytes",
        "trusts-stale-pages --members 2 --kinds sync | not durable"
      })
  @Tag("long")
  void wrongRowIsCaught(String variant, String violation) {
    assertThat(run(1, "--variant " + variant)).endsWith("VIOLATED: " + violation + "\n");
  }

  @Test
  void misuseIsExplained() {
    assertThat(run(2, "--members 7")).contains("--members is 7, expected 2 to 3");
  }

  private static String run(int exitCode, String arguments) {
    StringWriter text = new StringWriter();
    PrintWriter out = new PrintWriter(text);
    CommandLine command = new CommandLine(new ExploreRepair()).setOut(out).setErr(out);
    assertThat(command.execute(arguments.split(" "))).as("%s", text).isEqualTo(exitCode);
    return text.toString();
  }
}
