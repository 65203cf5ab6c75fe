package io.lockstep.tools.cli.options;

import java.nio.file.Path;
import picocli.CommandLine.Option;

/** The ready file, log file and stop condition of a process. Confined to its command. */
final class ProcessOptions {
  @Option(names = "--ready-file", paramLabel = "FILE", description = "written when it is usable")
  private Path readyFile;

  @Option(
      names = "--log-file",
      paramLabel = "FILE",
      description = "log there, rotated (default: stderr)")
  private Path logFile;

  @Option(names = "--stop-with-stdin", description = "stop when stdin ends without a line")
  private boolean stopWithStdin;

  /** The file to write when the process is ready; null = none. */
  Path readyFile() {
    return readyFile;
  }

  /** The log file; null = stderr. */
  Path logFile() {
    return logFile;
  }

  boolean stopWithStdin() {
    return stopWithStdin;
  }
}
