package io.lockstep.tools.cli;

import io.lockstep.core.Shell;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.ParseResult;

/**
 * Completes the commands in messages, so that they work as printed: each gets the options by which
 * the user has named the cluster. That happens here because most authors of messages, such as the
 * master, cannot know them. Guarded by the lock of its {@link PrintWriter}.
 */
final class AdviceWriter extends Writer {
  private static final String DIR = "--dir";
  private static final String MASTER = "--master";
  private static final List<String> NAMING = List.of(MASTER, DIR, "--secret-file");
  private static final Pattern NAMED_LATER =
      Pattern.compile("(?: [^\\s;,]+){0,4} --(?:dir|master)[ =]");

  private final Writer out;
  private final String program;
  private final Function<String, CommandLine> commands;
  private final Map<String, Object> given = new LinkedHashMap<>();
  private final StringBuilder line = new StringBuilder();

  /**
   * @param program how the user can call this program
   * @param commands gives the top command for the first words of a line, or null
   */
  AdviceWriter(
      Writer out, ParseResult parsed, String program, Function<String, CommandLine> commands) {
    this.out = out;
    this.program = program;
    this.commands = commands;
    for (ParseResult level = parsed; level != null; level = level.subcommand()) {
      for (String option : NAMING) {
        if (level.hasMatchedOption(option)) {
          given.put(option, level.matchedOption(option).getValue());
        }
      }
    }
  }

  /** The launcher, for a person whose shell would not find it by name, as in a source tree. */
  static String program() {
    String home = System.getenv("LOCKSTEP_HOME");
    boolean plain =
        home == null
            || !Terminal.isStderr()
            || Stream.of(System.getenv().getOrDefault("PATH", "").split(":"))
                .anyMatch(
                    directory -> Files.isRegularFile(Path.of(directory, AdvisedCommand.PROGRAM)));
    return plain ? AdvisedCommand.PROGRAM : Shell.quote(Path.of(home, AdvisedCommand.PROGRAM));
  }

  String complete(String message) {
    StringBuilder whole = new StringBuilder();
    int done = 0;
    for (AdvisedCommand advised : AdvisedCommand.in(message, commands)) {
      if (advised.isWhole() && !advised.elsewhere()) {
        whole
            .append(message, done, advised.start())
            .append(program)
            .append(message, advised.start() + AdvisedCommand.PROGRAM.length(), advised.end());
        done = advised.end();
        // An optional argument cannot be told from prose, so further options may follow.
        if (Collections.disjoint(advised.options(), NAMING)
            && !NAMED_LATER.matcher(message.substring(done)).lookingAt()) {
          needed(advised)
              .forEach(option -> whole.append(" " + option + " " + Shell.quote(given.get(option))));
        }
      }
    }
    return whole.append(message, done, message.length()).toString();
  }

  private Set<String> needed(AdvisedCommand advised) {
    Set<String> taken = advised.command().optionsMap().keySet();
    if (taken.containsAll(NAMING)) {
      return given.containsKey(DIR) || given.containsKey(MASTER) ? given.keySet() : Set.of();
    }
    return taken.contains(DIR)
            && given.get(DIR) instanceof Path top
            && suits(advised.name(), new ClusterDirectory(top))
        ? Set.of(DIR)
        : Set.of();
  }

  /** These commands take only one kind of directory. */
  private static boolean suits(String command, ClusterDirectory directory) {
    if (command.equals("join") || command.equals("cluster init")) {
      return !directory.exists();
    }
    return command.startsWith("quickstart") ? !directory.isMachine() : directory.hasJoined();
  }

  @Override
  public void write(char[] text, int offset, int length) throws IOException {
    for (int i = offset; i < offset + length; i++) {
      line.append(text[i]);
      if (text[i] == '\n') {
        flush();
      }
    }
  }

  @Override
  public void flush() throws IOException {
    out.write(complete(line.toString()));
    line.setLength(0);
    out.flush();
  }

  @Override
  public void close() throws IOException {
    flush();
  }
}
