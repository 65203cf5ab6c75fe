package io.lockstep.storage.directory;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.wire.message.StoredStamp;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * The file that says how new a daemon's directory is (P30).
 *
 * <pre>
 * stamp: kind "STMP", version 1, a StoredStamp; see {@link Checksummed}
 * </pre>
 *
 * <p>Immutable.
 */
public final class StampFile {
  private static final String KIND = "STMP";
  private static final int VERSION = 1;

  private final Path file;

  public StampFile(Path root) {
    this.file = root.resolve("stamp");
  }

  /** Without a sound file, the directory counts as older than every stamp. */
  public StoredStamp read() throws IOException {
    try {
      return StoredStamp.parseFrom(Checksummed.read(file, KIND, VERSION));
    } catch (NoSuchFileException | Outcome _) {
      return StoredStamp.getDefaultInstance();
    }
  }

  /** Durable on return. */
  public void write(StoredStamp stamp) throws IOException {
    DurableFiles.replace(file, Checksummed.file(KIND, VERSION, stamp.toByteArray()));
  }
}
