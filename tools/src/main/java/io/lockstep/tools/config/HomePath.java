package io.lockstep.tools.config;

import io.lockstep.tools.UserError;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.LoggerFactory;

/**
 * Expands {@code ~} where no shell has done so: in YAML, fstab and {@code --dir=~/a}. Immutable.
 */
public final class HomePath {
  private HomePath() {}

  /** {@code ~} as the shell understands it. */
  public static Path home() {
    String home = System.getenv("HOME");
    return Path.of(home == null || home.isEmpty() ? System.getProperty("user.home") : home);
  }

  /** The path, with the home in place of a leading {@code ~}. */
  public static Path expand(String text) throws UserError {
    return expand(text, Path.of("").toAbsolutePath());
  }

  static Path expand(String text, Path workingDirectory) throws UserError {
    Path literal = Path.of(text);
    if (!literal.startsWith("~")) {
      if (text.startsWith("~")
          && literal.getNameCount() > 1
          && !Files.exists(workingDirectory.resolve(literal.getName(0)))) {
        throw UserError.misuse("\"%s\": only ~/ stands for a home; give the whole path", text);
      }
      return literal;
    }
    Path expanded = Path.of(home() + text.substring(1));
    Path existing = workingDirectory.resolve(literal);
    if (!Files.exists(existing)) {
      return expanded;
    }
    // An earlier version may have stored a daemon's data there. It must not start empty elsewhere.
    LoggerFactory.getLogger(HomePath.class)
        .warn("using {}, which exists; move it to {} while it is not in use", existing, expanded);
    return existing;
  }
}
