package io.lockstep.repro.cli;

import io.lockstep.tools.cli.Main;
import java.util.Map;
import picocli.CommandLine;

/**
 * The command {@code lockstep} with the reproductions, and the processes that they start.
 * Immutable.
 */
public final class ReproMain {
  private static final Map<String, Class<?>> COMMANDS =
      Map.of(
          "repro", ReproCommand.class,
          "repro-master", ReproCommand.Master.class,
          "repro-mount", ReproCommand.Mount.class,
          "repro-mounts", StormReproduction.Mounts.class,
          "repro-snapshot-master", SnapshotReproduction.Master.class,
          "repro-storage", ReplicaReproductions.Storage.class,
          "repro-writer", ReplicaReproductions.Writer.class);

  private ReproMain() {}

  public static void main(String[] arguments) {
    System.exit(commandLine(arguments).execute(arguments));
  }

  static CommandLine commandLine(String... words) {
    return Main.commandLine(COMMANDS, words);
  }
}
