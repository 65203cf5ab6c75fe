package io.lockstep.tools.cli;

import io.lockstep.tools.cli.options.CommandGroup;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine;

/**
 * Runs commands in this JVM. As a process of its own, each would take half a second of a processor.
 * Immutable.
 */
public final class Commands {
  private Commands() {}

  /** All commands, like {@code volume create}, without the groups that only list others. */
  public static List<String> names() {
    return all().filter(words -> !isGroup(words)).map(words -> String.join(" ", words)).toList();
  }

  static Stream<List<String>> all() {
    List<List<String>> found = new ArrayList<>();
    collect(Main.commandLine(), List.of(), found);
    found.add(List.of("mount", "upgrade"));
    return found.stream();
  }

  private static void collect(CommandLine command, List<String> words, List<List<String>> found) {
    command
        .getSubcommands()
        .forEach((name, below) -> {
          List<String> longer = new ArrayList<>(words);
          longer.add(name);
          if (!name.equals("help")) {
            found.add(longer);
            collect(below, longer, found);
          }
        });
  }

  private static boolean isGroup(List<String> words) {
    CommandLine command = Main.commandLine(words.toArray(String[]::new));
    for (String word : words) {
      command = command.getSubcommands().get(word);
    }
    return command.getCommand() instanceof CommandGroup;
  }

  /** Returns the exit code. What the command prints goes to {@code out} and {@code err}. */
  public static int run(List<String> words, Writer out, Writer err) {
    String[] all = words.toArray(String[]::new);
    return Main.commandLine(all)
        .setOut(new PrintWriter(out, true))
        .setErr(new PrintWriter(err, true))
        .execute(all);
  }
}
