package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;

/** Finds the commands that the product's messages advise, and checks that they work as printed. */
class AdvisedCommandsTest {
  private static final List<String> MODULES =
      List.of(
          "core",
          "linux",
          "wire",
          "replication",
          "storage",
          "lockd",
          "metadata",
          "fs",
          "mirror",
          "tools",
          "console");
  private static final String LITERAL = "\"(?:[^\"\\\\\n]++|\\\\.)*+\"";
  private static final String VALUE =
      "(?:[\\w.]++|\\((?:[^()]++|\\((?:[^()]++|\\([^()]*+\\))*+\\))*+\\))++";
  private static final Pattern TERM = Pattern.compile(LITERAL + "|" + VALUE);
  private static final Pattern SUM =
      Pattern.compile(LITERAL + "(?:\\s*+\\+\\s*+(?:" + TERM + "))*+");

  /** Where the word begins no advice. */
  private static final Pattern PROSE =
      Pattern.compile("(?:version of|backup of a|wait for|repeat) lockstep|lockstep authority");

  private static final Map<String, CommandLine> COMMANDS = new HashMap<>();
  private static final Set<String> MESSAGES = new TreeSet<>();

  @TempDir private Path machine;

  @BeforeAll
  static void readSources() throws IOException {
    for (String module : MODULES) {
      try (Stream<Path> files = Files.walk(Path.of("..", module, "src/main/java"))) {
        for (Path file : files.filter(Files::isRegularFile).toList()) {
          SUM.matcher(Files.readString(file))
              .results()
              .map(MatchResult::group)
              .filter(sum -> sum.contains("lockstep"))
              .forEach(sum -> MESSAGES.add(text(sum)));
        }
      }
    }
    assertThat(MESSAGES).hasSizeGreaterThan(150);
  }

  /** Each computed word becomes X. What is appended to a word, like options, is left out. */
  private static String text(String sum) {
    String joined =
        TERM.matcher(sum)
            .results()
            .map(MatchResult::group)
            .map(term -> term.startsWith("\"") ? term.substring(1, term.length() - 1) : "%s")
            .collect(Collectors.joining());
    return PROSE
        .matcher(joined)
        .replaceAll("")
        .replaceAll("%n|\\\\n", ";")
        .replaceAll("(?<=\\w)%s", "")
        .replaceAll("%[sd]|(?<= )$", "X");
  }

  @BeforeEach
  void makeMachine() throws IOException {
    Files.createFile(machine.resolve("machine"));
    Files.createFile(machine.resolve("secret"));
  }

  private static CommandLine named(String words) {
    return COMMANDS.computeIfAbsent(words, Main::named);
  }

  private static List<AdvisedCommand> advised(String message) {
    return AdvisedCommand.in(message, AdvisedCommandsTest::named);
  }

  private static boolean parses(String message) {
    List<AdvisedCommand> found = advised(message);
    return found.size()
            == Pattern.compile("(?<![\\w/.-])lockstep [a-z]").matcher(message).results().count()
        && found.stream().allMatch(each -> parses(each, message));
  }

  private static boolean parses(AdvisedCommand advised, String message) {
    CommandSpec command = advised.command();
    // Outside of examples, an argument is computed or in capitals. Any other word is prose.
    String last = message.substring(message.lastIndexOf(' ', advised.end() - 1) + 1, advised.end());
    boolean tookProse =
        advised.arguments() > 0
            && advised.options().isEmpty()
            && last.matches("[a-z]+")
            && !message.startsWith("Example");
    boolean lacksSubcommand =
        !command.subcommands().isEmpty()
            && advised.options().isEmpty()
            && !advised.name().equals("quickstart");
    return command.userObject() instanceof SourceTreeCommand
        || (advised.isWhole()
            && !tookProse
            && !lacksSubcommand
            && command.optionsMap().keySet().containsAll(advised.options()));
  }

  private static AdviceWriter during(String... words) {
    return new AdviceWriter(
        new StringWriter(),
        Main.commandLine(words).parseArgs(words),
        "lockstep",
        AdvisedCommandsTest::named);
  }

  @Test
  void everyAdvisedCommandParses() {
    assertThat(MESSAGES).filteredOn(message -> !parses(message)).isEmpty();
  }

  @Test
  void wrongAdviceIsFound() {
    assertThat(
            List.of(
                "see lockstep status",
                "lockstep storage begin X",
                "lockstep doctor --all",
                "lockstep cluster init begins one",
                "lockstep join gets one",
                "(lockstep scrub)"))
        .noneMatch(AdvisedCommandsTest::parses);
  }

  @Test
  void everyAdvisedCommandHasTheDirectoryUnlessItIsForAnotherMachine() {
    AdviceWriter writer = during("doctor", "--dir=" + machine);
    for (String message : MESSAGES) {
      for (AdvisedCommand each : advised(writer.complete(message))) {
        boolean beginsAnother = each.name().matches("quickstart.*|join|cluster init");
        if (each.command().optionsMap().containsKey("--dir") && !beginsAnother) {
          assertThat(each.options().contains("--dir")).as(message).isEqualTo(!each.elsewhere());
        }
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "no volume (lockstep volume list@ shows what there is)",
        "see 'lockstep client list@'.",
        "lockstep storage remove --gone 'it'\\''s; a'@ && lockstep master remove b@",
        "lockstep heal rate 9MiB --dir /x; then lockstep doctor@",
        "on oak: lockstep storage add DIR; lockstep master add on elm",
        "next: on oak: look at dmesg; then: lockstep storage remove oak",
        "lockstep umount /x; lockstep mount upgrade /x; lockstep cluster start"
      })
  void optionsGoWhereTheyBelong(String message) {
    assertThat(
            during("top", "--master=a:1", "--secret-file=/my secret")
                .complete(message.replace("@", "")))
        .isEqualTo(message.replace("@", " --master a:1 --secret-file '/my secret'"));
  }

  @Test
  void errorsOfCommandsAreCompleted() {
    StringWriter err = new StringWriter();
    Commands.run(List.of("volume", "list", "--dir=" + machine + "/none"), new StringWriter(), err);
    assertThat(err.toString()).containsOnlyOnce("--dir");
    Main.commandLine(Map.of("top", Failing.class), "top")
        .setErr(new PrintWriter(err))
        .execute("top", "--dir=" + machine);
    assertThat(err.toString()).endsWith("next: lockstep cluster start --dir " + machine + "\n");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "volume list --dir",
        "volume list --master",
        "volume list --secret-file",
        "cluster start --dir",
        "quickstart --dir"
      })
  void scriptMayNameTheSameClusterAgainButNoOther(String line) {
    String again = line + " /a" + line.substring(line.lastIndexOf(' '));
    assertThat(during((again + "=/a").split(" ")).complete("lockstep doctor"))
        .isEqualTo(during((line + " /a").split(" ")).complete("lockstep doctor"));
    assertThatThrownBy(() -> during((again + " /b").split(" "))).hasMessageContaining("only once");
  }

  @Command(name = "top")
  static final class Failing implements Callable<Integer> {
    @Mixin ClusterOptions cluster;

    @Override
    public Integer call() throws UserError {
      throw UserError.failed("next: lockstep cluster start");
    }
  }
}
