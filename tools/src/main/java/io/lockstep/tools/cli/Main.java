package io.lockstep.tools.cli;

import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.config.HomePath;
import io.lockstep.tools.process.Version;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.IExecutionExceptionHandler;
import picocli.CommandLine.IParameterExceptionHandler;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** The command {@code lockstep}. Confined to the main thread. */
@Command(
    name = "lockstep",
    description = "A replicated filesystem: every write goes to all replicas of its file.",
    synopsisSubcommandLabel = "COMMAND",
    commandListHeading = "",
    footer = {
      "",
      "Example: lockstep quickstart             a cluster here, mounted at ~/lockstep",
      "         lockstep help volume check      what a command does, with an example",
      "",
      "Exit codes: 0 done, 1 failed, 2 misuse. Listings take --output json."
    })
public final class Main implements Callable<Integer> {

  private static final String HELP = "help";

  private static final Map<String, Class<?>> COMMANDS = CommandTable.byName();

  @Spec private CommandSpec spec;

  public static void main(String[] arguments) {
    CommandLine lockstep = commandLine(arguments);
    try {
      System.exit(lockstep.execute(arguments));
    } catch (UnsatisfiedLinkError e) {
      System.exit(complain(lockstep, e.getMessage(), ExitCodes.FAILED));
    }
  }

  /**
   * Builds the command line with only {@code help} and the command that {@code words} name, or with
   * all commands if they name none. Reading the options of all takes longer than most commands run.
   */
  static CommandLine commandLine(String... words) {
    return commandLine(Map.of(), words);
  }

  /** The same with the commands of another jar, which replace those of the same name. */
  public static CommandLine commandLine(Map<String, Class<?>> more, String... words) {
    Map<String, Class<?>> commands = new LinkedHashMap<>(COMMANDS);
    commands.putAll(more);
    String named =
        Stream.of(words)
            .filter(word -> !word.equals(HELP) && !word.startsWith("-"))
            .findFirst()
            .orElse("");
    boolean all = !commands.containsKey(named) || named.equals("completion");
    CommandLine lockstep = new CommandLine(new Main());
    lockstep.getCommandSpec().version("lockstep " + Version.TEXT);
    lockstep.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, new GroupedHelp());
    commands.forEach((name, command) -> {
      if (all || name.equals(named) || name.equals(HELP)) {
        lockstep.addSubcommand(name, all ? command : narrowed(name, command, List.of(words)));
      }
    });
    addHelpOptions(lockstep);
    return lockstep
        .registerConverter(Path.class, new PathConverter())
        .registerConverter(VolumeName.class, new VolumeName.Converter())
        .setCaseInsensitiveEnumValuesAllowed(true)
        // A file may be named @notes.
        .setExpandAtFiles(!named.equals("undelete"))
        .setExecutionStrategy(new WithAdvice())
        .setParameterExceptionHandler(new OnMisuse())
        .setExecutionExceptionHandler(new OnFailure());
  }

  /**
   * The command, or a stand-in that has only the subcommand that {@code words} name. A {@link
   * CommandGroup} can be replaced, because it has no options of its own.
   */
  private static Object narrowed(String name, Class<?> command, List<String> words) {
    if (name.equals("mount") && MountUpgradeCommand.isNamedBy(words)) {
      return MountUpgradeCommand.Parent.class;
    }
    if (CommandGroup.class.isAssignableFrom(command)
        && words.size() > 1
        && words.getFirst().equals(name)) {
      for (Class<?> below : command.getAnnotation(Command.class).subcommands()) {
        if (below.getAnnotation(Command.class).name().equals(words.get(1))) {
          return CommandSpec.create().addSubcommand(words.get(1), new CommandLine(below));
        }
      }
    }
    return command;
  }

  /** Gives {@code --help} and {@code --version} to a command, and to all below it. */
  private static void addHelpOptions(CommandLine command) {
    command.getCommandSpec().mixinStandardHelpOptions(true);
    command.getSubcommands().values().forEach(Main::addHelpOptions);
  }

  @Override
  public Integer call() {
    spec.commandLine().usage(spec.commandLine().getErr());
    return ExitCodes.MISUSE;
  }

  /** No lambda: the archive of loaded classes leaves out lambdas of picocli's interfaces. */
  private static final class OnMisuse implements IParameterExceptionHandler {
    @Override
    public int handleParseException(ParameterException e, String[] arguments) {
      String message = Misuse.message(e, () -> commandLine(), AdviceWriter.program());
      return complain(e.getCommandLine(), message, ExitCodes.MISUSE);
    }
  }

  /** Runs a command, and completes the commands that it advises. */
  private static final class WithAdvice implements CommandLine.IExecutionStrategy {
    @Override
    public int execute(ParseResult parsed) {
      CommandLine lockstep = parsed.commandSpec().commandLine();
      if (parsed.hasSubcommand()) {
        lockstep.setErr(advising(lockstep.getErr(), parsed));
        // Other results are data, which must stay as it is.
        if (parsed.subcommand().commandSpec().userObject() instanceof DoctorCommand doctor) {
          String program = doctor.printsProse() ? AdviceWriter.program() : AdvisedCommand.PROGRAM;
          doctor.completeAdviceWith(
              new AdviceWriter(Writer.nullWriter(), parsed, program, Main::named)::complete);
        }
      }
      return new CommandLine.RunLast().execute(parsed);
    }

    private static PrintWriter advising(PrintWriter out, ParseResult parsed) {
      return new PrintWriter(
          new AdviceWriter(out, parsed, AdviceWriter.program(), Main::named), true);
    }
  }

  /** The top command for the first words of a line, or null. */
  static @Nullable CommandLine named(String words) {
    String[] split = words.split(" ", -1);
    return COMMANDS.containsKey(split[0])
        ? commandLine(split).getSubcommands().get(split[0])
        : null;
  }

  private static final class PathConverter implements ITypeConverter<Path> {
    @Override
    public Path convert(String text) {
      try {
        return HomePath.expand(text);
      } catch (UserError e) {
        throw new TypeConversionException(e.getMessage());
      }
    }
  }

  private static final class OnFailure implements IExecutionExceptionHandler {
    @Override
    public int handleExecutionException(Exception e, CommandLine command, ParseResult parsed)
        throws Exception {
      if (e instanceof UserError error) {
        return complain(command, error.getMessage(), error.exitCode());
      }
      if (e instanceof Outcome outcome) {
        return complain(command, outcome.getMessage(), ExitCodes.FAILED);
      }
      if (e instanceof IOException failure) {
        return complain(command, IoReason.withFile(failure), ExitCodes.FAILED);
      }
      if (e instanceof UncheckedIOException failure) {
        return complain(command, IoReason.withFile(failure.getCause()), ExitCodes.FAILED);
      }
      throw e;
    }
  }

  private static int complain(CommandLine command, String message, int exitCode) {
    command.getErr().println("lockstep: " + Words.oneLine(message));
    command.getErr().flush();
    return exitCode;
  }
}
