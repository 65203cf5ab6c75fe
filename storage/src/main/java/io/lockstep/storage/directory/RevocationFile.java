package io.lockstep.storage.directory;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.Checksummed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The file in which a daemon remembers the certificates that it refuses (P56).
 *
 * <pre>
 * revoked: kind "RVKD", version 1, a line of UTF-8 for each entry; see {@link Checksummed}
 * </pre>
 *
 * <p>Immutable.
 */
public final class RevocationFile {
  private static final String KIND = "RVKD";
  private static final int VERSION = 1;

  private final Path file;

  public RevocationFile(Path root) {
    this.file = root.resolve("revoked");
  }

  /** A missing or damaged file has no entries. The leader and the other daemons have them, too. */
  public List<String> read() {
    try {
      return Files.exists(file)
          ? UTF_8.decode(Checksummed.read(file, KIND, VERSION)).toString().lines().toList()
          : List.of();
    } catch (IOException | Outcome _) {
      return List.of();
    }
  }

  /** Durable on return. */
  public void write(List<String> revoked) throws IOException {
    DurableFiles.replace(
        file, Checksummed.file(KIND, VERSION, String.join("\n", revoked).getBytes(UTF_8)));
  }
}
