package io.lockstep.tools.cli;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * A command that a message names, like {@code lockstep volume list}. Immutable.
 *
 * @param start where it begins in the message
 * @param end behind its last option or required argument
 * @param options the names of those that it has
 * @param arguments how many of the required ones it has
 * @param elsewhere whether it is for another machine: "on oak: COMMAND", "COMMAND on oak" or
 *     "COMMAND there"
 */
record AdvisedCommand(
    CommandSpec command,
    int start,
    int end,
    Set<String> options,
    int arguments,
    boolean elsewhere) {
  static final String PROGRAM = "lockstep";

  /** {@code mount upgrade} is the only command that its first word does not lead to. */
  private static final Pattern START =
      Pattern.compile("(?<![^\\s('`])" + PROGRAM + "(?= (([a-z]+)(?: upgrade)?))");

  /** A word of the shell, without the punctuation behind it. */
  private static final Pattern WORD =
      Pattern.compile(
          " (\\$'(?:[^'\\\\]++|\\\\.)*+'|'[^']*'(?:\\\\''[^']*')*|[^\\s;()'`&|]*[^\\s;()'`&|,.:])");

  /** A place holds for its clause; one that begins a next step, for the whole step. */
  private static final Pattern PLACE_BEFORE =
      Pattern.compile("(?:^|[:;,] |then )on [^;]*$|(?:^|next: )on \\S+: ");

  private static final Pattern PLACE_BEHIND = Pattern.compile("'? (?:on|there)\\b");

  /**
   * @param commands gives the top command for the first words of a line, or null
   */
  static List<AdvisedCommand> in(String message, Function<String, CommandLine> commands) {
    List<AdvisedCommand> found = new ArrayList<>();
    Matcher start = START.matcher(message);
    int from = 0;
    while (start.find(from)) {
      from = start.end(2);
      CommandLine first = commands.apply(start.group(1));
      if (first != null) {
        AdvisedCommand advised = read(message, start.start(), from, first.getCommandSpec());
        found.add(advised);
        from = advised.end;
      }
    }
    return found;
  }

  private static AdvisedCommand read(String message, int start, int from, CommandSpec first) {
    CommandSpec command = first;
    Set<String> options = new HashSet<>();
    int arguments = 0;
    boolean isValue = false;
    int end = from;
    for (Matcher next = WORD.matcher(message);
        next.region(end, message.length()).lookingAt();
        end = next.end()) {
      String word = next.group(1);
      if (isValue) {
        isValue = false;
      } else if (word.matches("--?[a-z].*")) {
        options.add(word.replaceFirst("=.*", ""));
        OptionSpec option = command.optionsMap().get(word);
        isValue = option != null && option.arity().min() > 0;
      } else if (command.subcommands().containsKey(word)) {
        command = command.subcommands().get(word).getCommandSpec();
      } else if (arguments < required(command)) {
        arguments++;
      } else {
        break;
      }
    }
    boolean elsewhere =
        PLACE_BEFORE.matcher(message.substring(0, start)).find()
            || PLACE_BEHIND.matcher(message.substring(end)).lookingAt();
    return new AdvisedCommand(command, start, end, Set.copyOf(options), arguments, elsewhere);
  }

  private static int required(CommandSpec command) {
    // Only a script gives join its token in another way.
    return command.positionalParameters().stream()
        .mapToInt(each -> command.name().equals("join") ? 1 : each.arity().min())
        .sum();
  }

  /** If not, the message speaks about the command, and does not ask to type it. */
  boolean isWhole() {
    return arguments == required(command)
        && command.options().stream()
            .filter(OptionSpec::required)
            .allMatch(option -> options.contains(option.longestName()));
  }

  /** Like {@code volume list}. */
  String name() {
    return command.qualifiedName().substring(PROGRAM.length() + 1);
  }
}
