package io.lockstep.repro.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class ReproMainTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "crash-loop --output --rounds --seed --variant",
        "create-verify --output --seconds --threads --variant",
        "eager-lock --delay --output --seconds --threads --variant",
        "mount-storm --minutes --mounts --output --threads --variant",
        "snapshot-apply --output --threads --variant"
      })
  void releasedOptionsAreStillThere(String line) {
    List<String> words = List.of(line.split(" "));
    CommandLine repro = ReproMain.commandLine("repro").getSubcommands().get("repro");
    assertThat(repro.getSubcommands().get(words.get(0)).getCommandSpec().optionsMap().keySet())
        .containsAll(words.subList(1, words.size()));
  }

  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();

  private int run(String... words) {
    return ReproMain.commandLine(words)
        .setOut(new PrintWriter(out, true))
        .setErr(new PrintWriter(err, true))
        .execute(words);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "repro | which bug? one of: eager-lock, create-verify, crash-loop, snapshot-apply,"
            + " mount-storm (see: lockstep help repro)",
        "repro crash-loop --rounds 0 | --rounds is 0, expected 1 to 1000000",
        "repro create-verify --variant ours | --variant is \"ours\", expected longhorn-before or",
        "repro eager-lock --variant ours | --variant is \"ours\", expected afr-before, afr-after",
        "repro eager-lock --threads 1 | --threads is 1, expected 2 to 256",
        "repro snapshot-apply --variant ours | --variant is \"ours\", expected cubefs-before,",
        "repro mount-storm --variant ours | --variant is \"ours\", expected zfs-before or lockstep",
        "repro mount-storm --minutes 0 | --minutes is \"0\", expected a duration from 1ms to 1d",
        "repro eager-lock --delay nap=1..2 | --delay is \"nap=1..2\", expected point=ms..ms",
      })
  void misuseIsOneLineAndExitCode2(String line, String complaint) {
    assertThat(run(line.split(" "))).isEqualTo(2);
    assertThat(err.toString()).startsWith("lockstep: ").contains(complaint).hasLineCount(1);
    assertThat(out.toString()).isEmpty();
  }

  static Set<String> bugs() {
    return ReproMain.commandLine("repro").getSubcommands().get("repro").getSubcommands().keySet();
  }

  @ParameterizedTest
  @MethodSource("bugs")
  void everyBugHasHelpWithAnExample(String bug) {
    assertThat(run("help", "repro", bug)).isZero();
    assertThat(out.toString()).contains("Usage: lockstep repro " + bug, "Example: ");
  }
}
