package io.lockstep.tools.cli;

import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Builds the error message for an invalid command line. Immutable. */
final class Misuse {
  /** Words with more typing errors than this are not suggested. */
  private static final int SLIPS_MAX = 2;

  /** Words that people use for the same wish. The commands among them are suggested for each. */
  private static final List<List<String>> SYNONYMS =
      List.of(
          List.of("undelete", "restore", "revert", "recover", "rollback", "undo"),
          List.of("status", "doctor", "health"),
          List.of("list", "ls"),
          List.of("info", "show"),
          List.of("create", "add", "new"),
          List.of("delete", "remove", "rm"),
          List.of("check", "scrub", "fsck"));

  private Misuse() {}

  /**
   * Says what is wrong, what may have been meant, and where to read more.
   *
   * @param whole gives the command line with all commands
   * @param program how the user can call this program
   */
  static String message(ParameterException e, Supplier<CommandLine> whole, String program) {
    CommandLine command = e.getCommandLine();
    String name = command.getCommandSpec().qualifiedName().replaceFirst("^lockstep ?", "");
    return problem(e, command, whole)
        + " (see: "
        + program
        + " help"
        + (name.isEmpty() ? "" : " " + name)
        + ")";
  }

  private static String problem(
      ParameterException e, CommandLine command, Supplier<CommandLine> whole) {
    if (!(e instanceof UnmatchedArgumentException unmatched)
        || unmatched.getUnmatched().isEmpty()) {
      return e.getMessage();
    }
    String word = unmatched.getUnmatched().getFirst();
    if (word.startsWith("-")) {
      List<String> options =
          command.getCommandSpec().options().stream()
              .filter(option -> !option.hidden())
              .flatMap(option -> List.of(option.names()).stream())
              .toList();
      return "no option \"" + word + "\"" + question(near(word, options));
    }
    return below(command).findAny().isEmpty()
        ? "unexpected argument \"" + word + "\""
        : "no command \"" + word + "\"" + question(meant(word, command, whole));
  }

  /** A command of that name or meaning is likelier than a typing error. */
  private static List<String> meant(String typed, CommandLine group, Supplier<CommandLine> whole) {
    String word = typed.toLowerCase(Locale.ROOT);
    List<String> same =
        SYNONYMS.stream().filter(words -> words.contains(word)).findFirst().orElse(List.of(word));
    List<String> inGroup = withName(group, same);
    if (!inGroup.isEmpty()) {
      return inGroup;
    }
    List<String> near = near(word, below(group).map(CommandLine::getCommandName).toList());
    if (!near.isEmpty()) {
      return near;
    }
    if (group.getParent() == null) {
      return withName(
          group,
          descendants(group)
              .map(CommandLine::getCommandName)
              .filter(name -> slips(word, name) <= 1)
              .toList());
    }
    return withName(whole.get(), List.of(word)).stream().map(words -> "lockstep " + words).toList();
  }

  /** The words that lead from a group to its commands of these names, in the order of the names. */
  private static List<String> withName(CommandLine group, List<String> names) {
    int skipped = group.getCommandSpec().qualifiedName().length() + 1;
    return names.stream()
        .distinct()
        .flatMap(name ->
            descendants(group)
                .filter(each -> each.getCommandName().equals(name))
                .map(each -> each.getCommandSpec().qualifiedName().substring(skipped))
                .sorted())
        .toList();
  }

  private static Stream<CommandLine> below(CommandLine group) {
    return group.getSubcommands().values().stream()
        .filter(each -> !each.getCommandSpec().usageMessage().hidden());
  }

  private static Stream<CommandLine> descendants(CommandLine group) {
    return below(group).flatMap(each -> Stream.concat(Stream.of(each), descendants(each)));
  }

  private static List<String> near(String word, List<String> known) {
    String plain = word.replaceFirst("=.*", "");
    return known.stream()
        .filter(name -> name.startsWith(plain) || slips(plain, name) <= SLIPS_MAX)
        .filter(name -> name.length() > SLIPS_MAX)
        .toList();
  }

  private static String question(List<String> meant) {
    return meant.isEmpty() ? "" : "; did you mean " + String.join(" or ", meant) + "?";
  }

  /** The number of typing errors: wrong, missing, extra or swapped letters. */
  static int slips(String said, String meant) {
    int[][] slips = new int[said.length() + 1][meant.length() + 1];
    for (int i = 0; i <= said.length(); i++) {
      for (int j = 0; j <= meant.length(); j++) {
        if (i == 0 || j == 0) {
          slips[i][j] = i + j;
          continue;
        }
        boolean same = said.charAt(i - 1) == meant.charAt(j - 1);
        int fewest = slips[i - 1][j - 1] + (same ? 0 : 1);
        fewest = Math.min(fewest, 1 + Math.min(slips[i - 1][j], slips[i][j - 1]));
        boolean swapped =
            i > 1
                && j > 1
                && said.charAt(i - 1) == meant.charAt(j - 2)
                && said.charAt(i - 2) == meant.charAt(j - 1);
        slips[i][j] = swapped ? Math.min(fewest, slips[i - 2][j - 2] + 1) : fewest;
      }
    }
    return slips[said.length()][meant.length()];
  }
}
