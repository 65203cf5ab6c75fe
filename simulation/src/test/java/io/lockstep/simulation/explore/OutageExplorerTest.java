package io.lockstep.simulation.explore;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import picocli.CommandLine;

/** The return from an outage in every order of events: the rules are enough, and each is needed. */
class OutageExplorerTest {
  @Test
  @Tag("long")
  void noOrderOfTwoFaultsBreaksAPromise() {
    assertThat(run(0, "--faults 2")).containsPattern("nothing violated in any of \\d{4,} states");
  }

  @Test
  @Tag("soak")
  void noOrderOfFourFaultsBreaksAPromise() {
    System.out.print(run(0, "--faults 4"));
  }

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "LOCKSTEP")
  @Tag("long")
  void eachRuleIsNeeded(OutageVariant variant) {
    String broken =
        switch (variant) {
          case INHERITS_ONCE, QUERY_CONFLICTS, FIRST_TOKEN -> "needless loss";
          case NO_ANSWERS -> "runs twice";
          case KEEPS_DELEGATION, REMOVES_WRITTEN, REMOVES_SEEN, NO_WRITER_TOKEN -> "overwrites";
          case NOTES_GRANTS, EARLY_CHANGES, KEEPS_GUARDED_WORK, UNCHECKED_NAMES, UNCHECKED_BYTES ->
              "arrives late";
          default -> "two holders";
        };
    int faults =
        variant == OutageVariant.TIMED_GRACE || variant == OutageVariant.FIRST_TOKEN ? 3 : 2;
    assertThat(run(1, "--faults " + faults + " --variant " + variant))
        .endsWith("VIOLATED: " + broken + "\n");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "isChanged(offered.getAttributes()); false",
        "!mayArriveLate; false",
        "SUSPEND, EXPIRE_SEGMENTS; EXPIRE_SEGMENTS"
      })
  @Tag("long")
  void bugInTheProductIsFound(String piece, String replacement) {
    Patch.of("io.lockstep.replication.suspension.Suspension", piece, replacement)
        .assertCaughtBy(() -> run(0, "--faults 1"));
  }

  @Test
  @Tag("long")
  void traceIsAlsoJson() {
    assertThat(run(1, "--variant adopts-tenure --output json")).contains("\"event\" : \"B locks\"");
  }

  @Test
  void misuseIsExplained() {
    assertThat(run(2, "--faults 7")).contains("--faults is 7, expected 0 to 4");
  }

  private static String run(int exitCode, String arguments) {
    StringWriter text = new StringWriter();
    PrintWriter out = new PrintWriter(text);
    CommandLine command = new CommandLine(new ExploreOutage()).setOut(out).setErr(out);
    assertThat(command.execute(arguments.split(" "))).as("%s", text).isEqualTo(exitCode);
    return text.toString();
  }
}
