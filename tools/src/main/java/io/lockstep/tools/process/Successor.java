package io.lockstep.tools.process;

import io.lockstep.fs.handover.Handover;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.MountSettings;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The command with which a keeper starts the next process of its mount. Later versions have to
 * accept these arguments. Immutable.
 */
public final class Successor {
  /** Longer than the keeper waits. */
  private static final int WAIT_S = 60;

  private Successor() {}

  /** The words for env(1) that start the very product that runs this process, without a build. */
  public static List<String> program() throws UserError {
    return List.of(
        "LOCKSTEP_DIST=" + path("LOCKSTEP_DIST"),
        "LOCKSTEP_JAVA=" + Path.of(System.getProperty("java.home"), "bin", "java"),
        path("LOCKSTEP_HOME").resolve("lockstep").toString());
  }

  private static Path path(String variable) throws UserError {
    String value = System.getenv(variable);
    if (value == null) {
      throw UserError.failed("%s is not set: start this through the script lockstep", variable);
    }
    return Path.of(value).toAbsolutePath();
  }

  static List<String> arguments(MountSettings settings, Handover.Descriptors kept) {
    List<String> words =
        new ArrayList<>(
            List.of(
                "mount",
                "--inherit",
                Integer.toString(kept.device()),
                Integer.toString(kept.memory())));
    words.add("--master=" + String.join(",", settings.masters()));
    words.add("--secret-file=" + settings.secretFile());
    words.add("--wait=" + WAIT_S);
    if (settings.readyFile() != null) {
      words.add("--ready-file=" + settings.readyFile().toAbsolutePath());
    }
    if (settings.logFile() != null) {
      words.add("--log-file=" + settings.logFile().toAbsolutePath());
    }
    words.addAll(List.of("-o", String.join(",", settings.options())));
    words.add(settings.source().text());
    words.add(settings.directory().toString());
    return words;
  }
}
