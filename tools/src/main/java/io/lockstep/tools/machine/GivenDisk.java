package io.lockstep.tools.machine;

import io.lockstep.core.DiskClass;
import io.lockstep.tools.UserError;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * A disk as the user names it: {@code DIR} or {@code DIR:CLASS}. Immutable.
 *
 * @param diskClass absent if the user has named none; an empty text for {@code :none}
 */
public record GivenDisk(Path directory, Optional<String> diskClass) {
  /** A directory whose own name has a colon is never split. */
  public static GivenDisk parse(Path typed) throws UserError {
    String text = typed.toString();
    int colon = text.lastIndexOf(':');
    if (Files.isDirectory(typed) || colon <= 0 || text.indexOf('/', colon) >= 0) {
      return new GivenDisk(typed, Optional.empty());
    }
    String word = text.substring(colon + 1);
    if (!DiskClass.isWord(word)) {
      throw UserError.misuse(
          "%s is no directory, and \"%s\" is no class; expected %s",
          typed, word, DiskClass.EXPECTED);
    }
    return new GivenDisk(Path.of(text.substring(0, colon)), Optional.of(DiskClass.of(word)));
  }
}
