package io.lockstep.simulation.explore;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.SizeRules;
import io.lockstep.core.patch.Patch;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** Size and settling in every order of events: the rules are enough, and each one is needed. */
class SizesExplorerTest {
  @ParameterizedTest
  @ValueSource(strings = {"--changes 1 --faults 2", "--changes 2 --faults 1 --kinds power-cut"})
  @Tag("long")
  void noOrderOfEventsBreaksTheRules(String bounds) {
    assertThat(run(0, bounds)).containsPattern("nothing violated in any of \\d{5,} states\n$");
  }

  @Test
  @Tag("soak")
  void noOrderWithinTheDefaultBoundsBreaksTheRules() {
    System.out.print(run(0, "--variant lockstep"));
  }

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "LOCKSTEP")
  @Tag("long")
  void eachRuleIsNeeded(SizeVariant variant) {
    String bounds =
        switch (variant) {
          case TRUSTS_REPORTED -> " --changes 1 --faults 2";
          case UNCHECKED_FIRST, UNSYNCED_LENGTH -> " --changes 2 --faults 1 --kinds power-cut";
          default -> "";
        };
    assertThat(run(1, "--variant " + variant + bounds)).endsWith("wrong content\n");
  }

  @ParameterizedTest
  @Tag("soak")
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "LOCKSTEP")
  void defaultBoundsShowThatEachRuleIsNeeded(SizeVariant variant) {
    assertThat(run(1, "--variant " + variant)).endsWith("wrong content\n");
  }

  @Test
  @Tag("long")
  void lateTruncationErasesSyncedBytesInSixSteps() throws IOException {
    JsonNode found =
        new ObjectMapper().readTree(run(1, "--variant no-fence --output json")).at("/0/found");
    assertThat(found.findValuesAsString("kind"))
        .containsExactly("wrong size", "copies differ", "wrong content");
    assertThat(found.get(2).findValuesAsString("event"))
        .containsExactly(
            "mount A gets the lease, with token 1.1 and size 2",
            "mount A truncates to 0",
            "the master is lost, and a new lockd begins",
            "the lease of mount A runs out before the new lockd hears of it",
            "lockd has the members list their dirty files",
            "the truncation to 0 reaches member 1");
    assertThat(found.at("/2/message").asString()).isEqualTo("A reader finds '..', expected 'xy'.");
  }

  @Test
  void refusalWithoutACauseIsFound() {
    SizeRules mutant =
        new SizeRules() {
          @Override
          public boolean takesFirstChange(long length, long size) {
            return false;
          }
        };
    assertThat(kinds(mutant)).containsExactly("false error");
  }

  @ParameterizedTest
  @Tag("soak")
  @CsvSource(
      delimiter = ';',
      value = {
        "SizeMount; changed || grantedEpoch; grantedEpoch; wrong content",
        "SizeMount; master.onLeaseEnded(token, false); master.onLeaseEnded(token, true); wrong content",
        "SizeMount; receivedSize, change.sizeAfter(); change.size(), change.sizeAfter(); false error",
        "SizeMaster; onSize(token, writer, length); onSize(token, token, length); false error"
      })
  void eachRuleOfARetakenLeaseIsNeeded(String model, String piece, String mutant, String found) {
    Patch patch = Patch.of("io.lockstep.simulation.explore." + model, piece, mutant);
    assertThat(patch.call(() -> run(1, "--changes 2 --faults 1 --kinds timeout --patient")))
        .contains(found);
  }

  @Test
  @Tag("long")
  void retakenLeaseBreaksNoRule() {
    assertThat(run(0, "--changes 1 --faults 1 --patient")).contains("nothing violated");
  }

  @Test
  void sizeThatIsNeverSentIsFound() {
    SizeRules mutant =
        new SizeRules() {
          @Override
          public boolean maySendSize(boolean anotherUnderWay) {
            return false;
          }
        };
    assertThat(kinds(mutant)).containsExactly("stuck");
  }

  @ParameterizedTest
  @CsvSource({
    "--changes 0 --faults 1, '--changes is 0, expected 1 to 5'",
    "--changes 1, Missing required argument",
    "--variant other, Invalid value"
  })
  void misuseIsExplained(String arguments, String message) {
    assertThat(run(2, arguments)).contains(message);
  }

  private static List<String> kinds(SizeRules rules) {
    SizeWorld first = new SizeWorld(rules, new SizeBounds(1, 1));
    return new Explorer<>(first, 100_000, 0, states -> {})
        .explore().found().stream().map(Explorer.Found::kind).toList();
  }

  private static String run(int exitCode, String arguments) {
    StringWriter text = new StringWriter();
    PrintWriter out = new PrintWriter(text);
    CommandLine command = new CommandLine(new ExploreSizes()).setOut(out).setErr(out);
    assertThat(command.execute(arguments.split(" "))).as("%s", text).isEqualTo(exitCode);
    return text.toString();
  }
}
