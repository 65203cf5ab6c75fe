package io.lockstep.storage.rows;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The file by which a run tells the next ones of damage that a start would not meet (P36). Its text
 * is only for people. It lies in the database, and so goes to quarantine with it. Immutable.
 */
public record DamageNote(Path database) {
  private Path file() {
    return database.resolve("DAMAGED");
  }

  /** Durable on return. */
  public void write(String finding) throws IOException {
    Files.createDirectories(database);
    DurableFiles.replace(file(), finding.getBytes(UTF_8));
  }

  /** Fails if there is a note. */
  public void check() throws DamagedDatabase {
    if (Files.exists(file())) {
      throw new DamagedDatabase(
          "%s%nTo serve what can still be read, delete %s and restart the daemon"
              .formatted(finding(), file()));
    }
  }

  private String finding() {
    try {
      return new String(Files.readAllBytes(file()), UTF_8);
    } catch (IOException _) {
      return file() + " cannot be read";
    }
  }
}
