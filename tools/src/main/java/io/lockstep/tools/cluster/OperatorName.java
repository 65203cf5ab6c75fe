package io.lockstep.tools.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Who runs this command, like {@code anna@host1}, also through sudo. Immutable. */
final class OperatorName {
  static final String OF_PROCESS =
      System.getenv().getOrDefault("SUDO_USER", System.getProperty("user.name")) + "@" + host();

  private OperatorName() {}

  /** Asks no name server, which could delay each command. */
  private static String host() {
    try {
      return Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).getFirst();
    } catch (IOException _) {
      return "unknown";
    }
  }
}
