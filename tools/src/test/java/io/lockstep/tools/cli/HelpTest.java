package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.lockstep.tools.mounts.MountFlags;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class HelpTest {
  private static final Pattern ROW = Pattern.compile("(?m)^ {2}([a-z]\\S*) {2}");

  private static String printed(String... words) {
    StringWriter out = new StringWriter();
    assertThat(Commands.run(List.of(words), out, new StringWriter())).isZero();
    return out.toString();
  }

  /** The first column of the paragraph with this title. */
  private static List<String> listedUnder(String title, String help) {
    int start = help.indexOf("\n" + title + ":\n");
    assertThat(start).as("the title '%s' in:%n%s", title, help).isNotNegative();
    String paragraph = help.substring(start, help.indexOf("\n\n", start));
    return ROW.matcher(paragraph).results().map(row -> row.group(1)).toList();
  }

  @Test
  void everyVisibleCommandIsListedInExactlyOneGroup() {
    String help = printed("--help");
    List<String> visible =
        Main.commandLine().getSubcommands().values().stream()
            .filter(command -> !command.getCommandSpec().usageMessage().hidden())
            .map(CommandLine::getCommandName)
            .toList();

    assertThat(
            CommandTable.GROUPS.stream()
                .flatMap(group -> listedUnder(group.title(), help).stream()))
        .containsExactlyInAnyOrderElementsOf(visible);
    assertThat(listedUnder("Use volumes", help)).contains("mount", "umount");
    assertThat(printed("help")).isEqualTo(help);
  }

  @Test
  void everySummaryFitsOnOneLineOfATerminal() {
    assertThat(printed("--help").lines()).allMatch(line -> line.length() <= 80);
  }

  @Test
  void subcommandsAreListedWithoutGroups() {
    assertThat(listedUnder("Commands", printed("heal", "--help")))
        .contains("status", "list", "rate");
  }

  @Test
  void startReadsOnlyTheOptionsOfTheNamedCommand() {
    Map<String, CommandLine> read = Main.commandLine("volume", "list").getSubcommands();
    assertThat(read).containsOnlyKeys("help", "volume");
    assertThat(read.get("volume").getSubcommands()).containsOnlyKeys("list");
  }

  @Test
  void commandWithoutItsSiblingsHasTheSameHelp() {
    assertThat(printed("volume", "list", "--help")).isEqualTo(printed("help", "volume", "list"));
  }

  @Test
  void mountAcceptsEveryOptionThatItsHelpLists() {
    assertThat(listedUnder("Mount options", printed("mount", "--help")))
        .contains("handover")
        .map(option -> option.replace("TIME", "1min").replace("[HOST:]PORT", "9400"))
        .allSatisfy(option ->
            assertThatCode(() -> MountFlags.parse(Path.of("/m"), List.of(option)))
                .doesNotThrowAnyException());
  }
}
