package io.lockstep.tools.cli;

import picocli.CommandLine.Help;
import picocli.CommandLine.IHelpSectionRenderer;

/** Lists the commands in {@code lockstep --help} under the titles of their groups. Immutable. */
final class GroupedHelp implements IHelpSectionRenderer {
  @Override
  public String render(Help help) {
    StringBuilder text = new StringBuilder();
    for (CommandTable.Group group : CommandTable.GROUPS) {
      String rows = rows(group, help);
      if (!rows.isEmpty()) {
        text.append("\n").append(group.title()).append(":\n").append(rows);
      }
    }
    return text.toString();
  }

  /** Leaves out commands that are hidden, or that the command line was built without. */
  private static String rows(CommandTable.Group group, Help help) {
    int width = help.subcommands().keySet().stream().mapToInt(String::length).max().orElse(0);
    StringBuilder rows = new StringBuilder();
    for (CommandTable.Entry entry : group.commands()) {
      Help command = help.subcommands().get(entry.name());
      if (command != null) {
        rows.append("  ")
            .append(help.colorScheme().commandText(entry.name()))
            .append(" ".repeat(width - entry.name().length() + 2))
            .append(command.commandSpec().usageMessage().description()[0])
            .append("\n");
      }
    }
    return rows.toString();
  }
}
