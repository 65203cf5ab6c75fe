package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.DaemonOptions;
import io.lockstep.tools.cli.output.OutputOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Generates the second part of {@code docs/reference.md} from the command line, and compares. */
class ReferenceTest {
  private static final Path PAGE = Path.of("../docs/reference.md");
  private static final String MARK =
      "<!-- The rest is generated: run ReferenceTest with -Dreference.write=true -->\n";

  /** Groups of options that several commands have. The page lists each once. */
  private static final Map<Class<?>, String> SHARED =
      Map.of(
          ClusterOptions.class,
          "Cluster options",
          OutputOptions.class,
          "Output options",
          DaemonOptions.class,
          "Daemon options");

  private final Map<String, String> sharedTables = new TreeMap<>();
  private final StringBuilder text = new StringBuilder();

  @Test
  void pageListsEveryCommandAndOption() throws IOException {
    String page = Files.readString(PAGE);
    assertThat(page).contains(MARK);
    String expected = page.substring(0, page.indexOf(MARK)) + MARK + generate();
    if (Boolean.getBoolean("reference.write")) {
      Files.writeString(PAGE, expected);
    }

    assertThat(PAGE)
        .as("to update the page, run this test with -Dreference.write=true")
        .usingCharset(StandardCharsets.UTF_8)
        .hasContent(expected);
  }

  private String generate() {
    Map<String, CommandLine> commands = Main.commandLine().getSubcommands();
    text.append("\n## Commands by task\n\n| task | commands |\n| --- | --- |\n");
    for (CommandTable.Group group : CommandTable.GROUPS) {
      String links =
          group.commands().stream()
              .map(CommandTable.Entry::name)
              .filter(name -> !commands.get(name).getCommandSpec().usageMessage().hidden())
              .map(name -> "[" + name + "](#" + name + ")")
              .collect(Collectors.joining(", "));
      text.append("| " + group.title() + " | " + links + " |\n");
    }
    for (CommandTable.Group group : CommandTable.GROUPS) {
      text.append("\n## " + group.title() + "\n");
      for (CommandTable.Entry command : group.commands()) {
        describe(commands.get(command.name()).getCommandSpec(), "###");
        if (command.name().equals("mount")) {
          describeBelow(
              Main.commandLine("mount", "upgrade").getSubcommands().get("mount").getCommandSpec());
        }
      }
    }
    sharedTables.forEach((title, table) -> text.append("\n## " + title + "\n" + table));
    return text.toString();
  }

  private void describeBelow(CommandSpec command) {
    command.subcommands().values().forEach(below -> describe(below.getCommandSpec(), "####"));
  }

  private void describe(CommandSpec command, String level) {
    if (command.usageMessage().hidden()) {
      return;
    }
    List<ArgSpec> own = new ArrayList<>(command.positionalParameters());
    own.addAll(command.options());
    Set<String> links = new TreeSet<>();
    takeShared(command, own, links);
    text.append("\n" + level + command.qualifiedName().replaceFirst("^lockstep", "") + "\n\n")
        .append(prose(command.usageMessage().description()))
        .append(links.isEmpty() ? "\n" : " Takes " + String.join(", ", links) + ".\n")
        .append(table(own))
        .append(footerTable(command));
    describeBelow(command);
  }

  /** Replaces shared options in {@code own} by links to their tables. */
  private void takeShared(CommandSpec command, List<ArgSpec> own, Set<String> links) {
    for (CommandSpec mixin : command.mixins().values()) {
      String title = SHARED.get(mixin.userObject().getClass());
      if (title == null) {
        takeShared(mixin, own, links);
      } else {
        own.removeAll(mixin.args());
        sharedTables.put(title, table(mixin.args()));
        String name = title.toLowerCase(Locale.ROOT);
        links.add("[" + name + "](#" + name.replace(' ', '-') + ")");
      }
    }
  }

  private static String table(List<ArgSpec> arguments) {
    String rows =
        arguments.stream()
            .filter(ReferenceTest::isListed)
            .map(ReferenceTest::row)
            .collect(Collectors.joining());
    return rows.isEmpty() ? "" : "\n| argument | meaning |\n| --- | --- |\n" + rows;
  }

  /** A footer may explain terms before its example: a title with a colon, then two columns. */
  private static String footerTable(CommandSpec command) {
    StringBuilder table = new StringBuilder();
    for (String line : command.usageMessage().footer()) {
      if (line.endsWith(":")) {
        String title = line.replace(":", "").toLowerCase(Locale.ROOT);
        table.append("\n| " + title + " | meaning |\n| --- | --- |\n");
      } else if (line.matches(" {2}\\S.*")) {
        String[] cells = line.strip().split(" {2,}", 2);
        table.append("| `" + cells[0] + "` | " + prose(cells[1]) + " |\n");
      }
    }
    return table.toString();
  }

  private static boolean isListed(ArgSpec argument) {
    return !argument.hidden()
        && !(argument instanceof OptionSpec option && (option.usageHelp() || option.versionHelp()));
  }

  private static String row(ArgSpec argument) {
    String label = argument.paramLabel();
    String form = argument.required() ? label : "[" + label + "]";
    String meaning = prose(argument.description());
    if (argument instanceof OptionSpec option) {
      form = String.join(", ", option.names()) + (option.arity().max() == 0 ? "" : " " + label);
      meaning += option.required() ? " (required)" : "";
    }
    return "| `" + form.replace("|", "\\|") + "` | " + meaning + " |\n";
  }

  private static String prose(String... lines) {
    return String.join(" ", lines).replaceAll("[|<*~]", "\\\\$0");
  }
}
