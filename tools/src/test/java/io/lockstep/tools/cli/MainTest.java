package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

class MainTest {
  @TempDir private Path directory;

  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();

  private int run(String... words) {
    return Commands.run(List.of(words), out, err);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "frobnicate | no command \"frobnicate\" (see: lockstep help)",
        "clutser status | no command \"clutser\"; did you mean cluster? (see: lockstep help)",
        "volume crate a | no command \"crate\"; did you mean create? (see: lockstep help volume)",
        "volume info a --ouput json | no option \"--ouput\"; did you mean --output? (see: lockstep"
            + " help volume info)",
        "volume info a b --master x:1 | unexpected argument \"b\" (see: lockstep help volume info)",
        "help volume chek | no command \"chek\"; did you mean check? (see: lockstep help volume)",
        "status | did you mean cluster status or heal status or mirror status or quickstart status or doctor?",
        "help restore | did you mean undelete or volume undelete or backup restore or metadata restore or snapshot revert?",
        "stauts | did you mean cluster status or",
        "snapshot restore v s | did you mean revert?",
        "cluster join x | did you mean lockstep join?",
        "mount demo | Missing required parameter: 'DIR' (see: lockstep help mount)",
        "volume | which command? one of: create, list, info, set, delete, undelete, check, rebuild, accept-old, choose-history (see: lockstep help"
            + " volume)",
        "volume create a/b --master x:1 --secret-file s | volume name \"a/b\": expected",
        "volume create a --replicas 8 --master x:1 --secret-file s | --replicas is 8, expected 1 to"
            + " 7",
        "volume create a --owner ann --master x:1 --secret-file s | --owner is 'ann', expected"
            + " UID:GID",
        "volume create a --mode 9 --master x:1 --secret-file s | --mode is '9', expected octal"
            + " digits",
        "volume create a --replicas x | Invalid value for option '--replicas'",
        "volume create a --min-replicas 0 --master x:1 | --min-replicas is 0, expected 1 to 3",
        "volume info a/b --master x:1 --secret-file s | volume name \"a/b\": expected",
        "heal status --volume .. --master x:1 --secret-file s | volume name \"..\": expected",
        "volume create a --replicas 2 --min-replicas 3 --master x:1 | --min-replicas is 3",
        "volume list --output xml | Invalid value for option '--output'",
        "volume list --master here: --secret-file s | --master: masters is \"here:\", expected"
            + " HOST:PORT",
        "master --secret-file s | lockstep: master: data is missing, expected a path",
        "storage --config none.yaml | none.yaml: no such file",
        "storage --config . | .: cannot be read: Is a directory",
        "master --data d --secret-file s --port 99999 | master: port is \"99999\", expected a whole"
            + " number",
        "lock clear --master x:1 --secret-file s | clear what? give --older-than AGE",
        "snapshot schedule v --every 1d | expected --every TIME with either --keep N or --off",
        "snapshot schedule v --every 1h --keep 0 | --keep is 0, expected 1 to 255",
        "lock clear --older-than 5y | --older-than is \"5y\", expected a duration",
        "top --interval 1 | --interval is \"1\", expected a duration from 2s to 1h",
        "heal rate 200 | the rate is \"200\", expected a size",
        "cluster token --hours 8761 | --hours is \"8761\", expected a duration from 1min to 365d",
        "storage --config=~ann/a.yaml | only ~/ stands for a home",
        "master --data d --secret-file s --metrics here | metrics is \"here\", expected [HOST:]PORT",
        "mount upgrade | upgrade what? give either DIR or --all",
        "bench none | none is not a directory",
        "stress none | none is not a directory",
      })
  @Tag("long")
  void misuseIsOneLineAndExitCode2(String line, String complaint) {
    assertThat(run(line.split(" "))).isEqualTo(2);
    assertThat(err.toString()).startsWith("lockstep: ").contains(complaint);
    assertThat(err.toString().lines()).hasSize(1);
    assertThat(out.toString()).isEmpty();
  }

  @Test
  void whatBreaksLinesIsEscaped() {
    assertThat(run("volume", "info", "a\nb", "--master", "x:1", "--secret-file", "s")).isEqualTo(2);
    assertThat(run("frobni\ncate")).isEqualTo(2);
    assertThat(err.toString().lines())
        .hasSize(2)
        .anyMatch(line -> line.contains("volume name \"a\\x0ab\""))
        .anyMatch(line -> line.contains("\"frobni\\x0acate\""));
  }

  @Test
  void failureIsOneLineAndExitCode1() {
    assertThat(run("quickstart", "status", "--dir", directory.resolve("none").toString()))
        .isEqualTo(1);
    assertThat(err.toString()).startsWith("lockstep: no quickstart in ");
    assertThat(run("umount", directory.toString())).isEqualTo(1);
    assertThat(err.toString()).contains("nothing is mounted on " + directory);
    assertThat(run("cluster", "status", "--master=x:1", "--secret-file=" + directory)).isEqualTo(1);
    assertThat(run("simulate", "--seeds", "20")).isEqualTo(1);
    assertThat(run("explore", "eager-lock")).isEqualTo(1);
    assertThat(err.toString().lines()).hasSize(5);
    assertThat(out.toString()).isEmpty();
  }

  @Test
  void olderBackupIsNotOverwritten() throws IOException {
    Path backup = Files.writeString(directory.resolve("names.backup"), "old");
    assertThat(run("metadata", "backup", backup.toString(), "--master=x:1", "--secret-file=s"))
        .isEqualTo(1);
    assertThat(err.toString()).contains(backup + " is there already");
    assertThat(backup).hasContent("old");
  }

  @Test
  void quickstartWithThreeMastersDoesNotIgnoreThatOneIsWanted() throws IOException {
    for (String role : List.of("master", "master-2", "master-3")) {
      Files.writeString(directory.resolve(role + "-port"), "20000");
    }
    assertThat(run("quickstart", "--masters=1", "--dir=" + directory)).isEqualTo(2);
    assertThat(err.toString()).contains("--masters is 1, but this quickstart has 3");
  }

  @Test
  void lostSecretIsNamedWithTheNextStep() throws IOException {
    Files.writeString(directory.resolve("master-port"), "20000");
    String next = "next: lockstep quickstart stop --dir " + directory;
    assertThat(run("volume", "list", "--dir=" + directory)).isEqualTo(1);
    assertThat(err.toString()).contains(directory.resolve("secret") + " is lost", next);
  }

  @Test
  void nothingToDoShowsHelp() {
    assertThat(run()).isEqualTo(2);
    assertThat(err.toString()).contains("Usage: lockstep", "quickstart", "Example:");
  }

  @ParameterizedTest
  @MethodSource("io.lockstep.tools.cli.Commands#all")
  void everyCommandHasHelpWithAnExample(List<String> words) {
    List<String> asked = new ArrayList<>(words);
    asked.add("--help");
    assertThat(run(asked.toArray(String[]::new))).isZero();
    String help = out.toString();
    assertThat(help).contains("Usage: lockstep " + String.join(" ", words), "Example: ");
    asked.remove("--help");
    asked.add(0, "help");
    assertThat(run(asked.toArray(String[]::new))).isZero();
    assertThat(out).hasToString(help + help);
  }

  @Test
  void completionKnowsTheCommands() {
    assertThat(run("completion")).isZero();
    assertThat(out.toString()).contains("quickstart", "volume", "_complete_lockstep");
  }
}
