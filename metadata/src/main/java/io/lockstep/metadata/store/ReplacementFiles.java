package io.lockstep.metadata.store;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Names and finds what a restore in place leaves in a master's directory. Immutable. */
final class ReplacementFiles {
  static final String ASIDE = "before-restore-";
  static final String PARTIAL = "restoring";
  static final String IDENTITY = "identity";

  private ReplacementFiles() {}

  static boolean isInterrupted(Path path) throws IOException {
    return Files.notExists(path.resolve(IDENTITY))
        && Files.exists(path.resolve(ASIDE + lastNumber(path)).resolve(IDENTITY))
        && (Files.exists(path.resolve(PARTIAL)) || Files.exists(path.resolve("state")));
  }

  static int lastNumber(Path path) throws IOException {
    return DurableFiles.list(path).stream()
        .map(entry -> String.valueOf(entry.getFileName()))
        .filter(name -> name.matches(ASIDE + "[0-9]{1,9}"))
        .mapToInt(name -> Integer.parseInt(name.substring(ASIDE.length())))
        .max()
        .orElse(0);
  }
}
