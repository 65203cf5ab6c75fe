package io.lockstep.tools.cli.options;

import java.nio.file.Path;
import picocli.CommandLine.Option;

/** The ready file, log file and stop condition of a process. Confined to its command. */
public final class ProcessOptions {
  @Option(
      names = "--ready-file",
      paramLabel = "FILE",
      description = "write this file once the process is ready to serve")
  private Path readyFile;

  @Option(
      names = "--log-file",
      paramLabel = "FILE",
      description = "log to this file, and rotate it (default in the foreground: stderr)")
  private Path logFile;

  @Option(
      names = "--stop-with-stdin",
      description =
          "in the foreground, stop when stdin is closed, unless a newline was read from it first")
  private boolean stopWithStdin;

  /** The file to write when the process is ready; null = none. */
  public Path readyFile() {
    return readyFile;
  }

  /** The log file; null = stderr. */
  public Path logFile() {
    return logFile;
  }

  public boolean stopWithStdin() {
    return stopWithStdin;
  }
}
