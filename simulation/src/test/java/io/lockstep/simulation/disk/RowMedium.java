package io.lockstep.simulation.disk;

import io.lockstep.storage.rows.RowStore;
import java.io.IOException;
import java.util.Arrays;
import java.util.Random;

/**
 * Outlives the runs of a {@link RowStore}, as a directory does. Models of a directory implement it,
 * too.
 */
interface RowMedium {
  /**
   * A run whose writes failed from some point on.
   *
   * @param acknowledged writes before the failed one
   * @param laterWrites writes that succeeded after the failed one
   * @param readAfter whether the first row could be read after it
   */
  record Failed(int acknowledged, int laterWrites, boolean readAfter) {}

  /** Starts a run. */
  RowStore open() throws IOException;

  /** Ends a run as SIGKILL does: nothing is closed. */
  void kill(RowStore run) throws IOException;

  /** Ends a run as a loss of power does. All or a part of what was not synced is lost. */
  void losePower(RowStore run, Random random) throws IOException;

  /**
   * Executes a run that writes synced rows {@link #numbered} until one write fails, and then a few
   * more, synced and not. The run is over when this returns.
   */
  Failed failWrites(byte[] prefix) throws IOException;

  static byte[] numbered(byte[] prefix, int number) {
    byte[] key = Arrays.copyOf(prefix, prefix.length + 1);
    key[prefix.length] = (byte) number;
    return key;
  }

  /** Writes as {@link #failWrites} says. */
  static Failed writeUntilFailure(RowStore rows, byte[] prefix, int valueBytes) throws IOException {
    int written = 0;
    while (write(rows, numbered(prefix, written), valueBytes, true)) {
      written++;
      if (written > Byte.MAX_VALUE) {
        throw new IOException("no write failed");
      }
    }
    int later = 0;
    for (int i = 1; i <= 4; i++) {
      later += write(rows, numbered(prefix, written + i), 1, i % 2 == 0) ? 1 : 0;
    }
    boolean read = rows.get(numbered(prefix, 0)) != null;
    return new Failed(written, later, read);
  }

  private static boolean write(RowStore rows, byte[] key, int valueBytes, boolean sync) {
    try (RowStore.Batch batch = rows.newBatch()) {
      batch.put(key, new byte[valueBytes]);
      rows.write(batch, sync);
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
