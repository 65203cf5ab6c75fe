package io.lockstep.storage.directory;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.Checksummed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The file that lists the last runs of a daemon that have synced all their writes before they ended
 * (P3). An entry stays true whatever later runs do, so no start has to remove it.
 *
 * <pre>
 * stopped: kind "STOP", version 1, 8 bytes for each incarnation, newest first; see {@link Checksummed}
 * </pre>
 *
 * <p>Immutable.
 */
public final class OrderlyRuns {
  private static final String KIND = "STOP";
  private static final int VERSION = 1;

  /** A daemon may restart several times before its sets reopen. */
  private static final int RUNS_MAX = 16;

  private final Path file;

  public OrderlyRuns(Path root) {
    this.file = root.resolve("stopped");
  }

  /** Without a sound file, every run counts as crashed. */
  public List<Long> read() {
    try {
      if (!Files.exists(file)) {
        return List.of();
      }
      ByteBuffer content =
          Checksummed.content(Files.readAllBytes(file), KIND, VERSION, file.toString());
      List<Long> runs = new ArrayList<>();
      while (content.remaining() >= Long.BYTES) {
        runs.add(content.getLong());
      }
      return runs;
    } catch (IOException | Outcome _) {
      return List.of();
    }
  }

  /** Durable on return. */
  public void add(long incarnation) throws IOException {
    List<Long> earlier = read().stream().limit(RUNS_MAX - 1).toList();
    ByteBuffer content =
        ByteBuffer.allocate((1 + earlier.size()) * Long.BYTES).putLong(incarnation);
    earlier.forEach(content::putLong);
    DurableFiles.replace(file, Checksummed.file(KIND, VERSION, content.array()));
  }
}
