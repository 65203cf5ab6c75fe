package io.lockstep.storage.rows;

import io.lockstep.core.Outcome;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Says which version of each of 256 consecutive rows an object has ({@link SharedRows}).
 *
 * <pre>
 * the versions, as a group of {@link MapFormat}   u64 own   u32 CRC32C
 * </pre>
 *
 * <p>Confined to its maker.
 */
final class RowPage {
  static final int ROWS = MapFormat.GROUP_BLOCKS;

  /** In place of a version: there is no row. */
  static final long NONE = 0;

  /** The version that the origin had before it first lent its rows. Such a row may be absent. */
  static final long ORIGINAL = 1;

  final long[] versions;

  /** The only version that may be overwritten, because no other page names it; or NONE. */
  long own = NONE;

  private RowPage(long[] versions) {
    this.versions = versions;
  }

  static RowPage ofAll(long version) {
    long[] versions = new long[ROWS];
    Arrays.fill(versions, version);
    return new RowPage(versions);
  }

  /** A page that is not stored names no row. */
  static RowPage decode(byte @Nullable [] stored) throws IOException {
    if (stored == null) {
      return ofAll(NONE);
    }
    byte[] row = open(stored);
    int end = row.length - Long.BYTES;
    RowPage page = new RowPage(MapFormat.decodeGroup(Arrays.copyOf(row, end)));
    page.own = ByteBuffer.wrap(row).getLong(end);
    return page;
  }

  /** Checks a page, or another row of the index. */
  static byte[] open(byte[] row) throws IOException {
    try {
      return Checksummed.open(row, "the index of shared rows");
    } catch (Outcome e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  byte[] encode() {
    byte[] runs = MapFormat.encode(versions);
    return Checksummed.seal(
        ByteBuffer.allocate(runs.length + Long.BYTES).put(runs).putLong(own).array());
  }

  boolean isEmpty() {
    return versions[0] == NONE && endOfRun(0) == ROWS;
  }

  /** The first index after {@code from} that has another version, or {@link #ROWS}. */
  int endOfRun(int from) {
    int end = from + 1;
    while (end < ROWS && versions[end] == versions[from]) {
      end++;
    }
    return end;
  }
}
