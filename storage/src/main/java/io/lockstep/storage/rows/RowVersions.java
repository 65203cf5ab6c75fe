package io.lockstep.storage.rows;

import io.lockstep.core.Outcome;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Reads {@link SharedRows} as they are stored: origins, pages and versions. Numbers new versions.
 * Guarded by its atomic field.
 */
final class RowVersions {
  private static final byte[] SERIES = DbKeys.ofSet(DbKeys.SERIES, 1);
  private static final int SERIES_SHIFT = 40;

  private final RowStore stored;
  private final OpenSharedRanges<ObjectKey> sharedRanges = new OpenSharedRanges<>();

  /** The last number that this run has used; 0 = none. The upper bits count the runs. */
  private final AtomicLong numbered = new AtomicLong();

  RowVersions(RowStore stored) {
    this.stored = stored;
  }

  RowStore stored() {
    return stored;
  }

  OpenSharedRanges<ObjectKey> sharedRanges() {
    return sharedRanges;
  }

  /** Null if the object has its rows under their ordinary keys. */
  @Nullable ObjectKey origin(ObjectKey object) throws IOException {
    byte[] row = stored.get(DbKeys.ofObject(DbKeys.ORIGIN, object));
    return row == null ? null : DbKeys.object(RowPage.open(row));
  }

  RowPage page(ObjectKey object, PageId id) throws IOException {
    return RowPage.decode(stored.get(id.key(object)));
  }

  /** Visits the stored pages that cover any of the groups [from, to). */
  void scanPages(ObjectKey object, byte kind, int from, int to, RowStore.Visitor visitor)
      throws IOException {
    scanStored(PageId.of(kind, from).key(object), new PageId(kind, to).key(object), visitor);
  }

  /** Visits the rows that a page names, from a group on. Returns false if the visitor has. */
  boolean scanRows(ObjectKey origin, PageId id, RowPage page, int from, RowStore.Visitor visitor)
      throws IOException {
    boolean[] more = {true};
    for (int i = Math.max(0, from - id.first());
        more[0] && i < RowPage.ROWS;
        i = page.endOfRun(i)) {
      long version = page.versions[i];
      if (version != RowPage.NONE) {
        scanStored(
            id.rowKey(origin, version, i),
            id.rowKey(origin, version, page.endOfRun(i)),
            (key, value) -> more[0] = visitor.onRow(key, value));
      }
    }
    return more[0];
  }

  /** The first stored keys with {@code from <= key < to}. */
  List<byte[]> keys(byte[] from, byte[] to, int countMax) throws IOException {
    List<byte[]> keys = new ArrayList<>();
    scanStored(from, to, (key, _) -> keys.add(key) && keys.size() < countMax);
    return keys;
  }

  private void scanStored(byte[] from, byte[] to, RowStore.Visitor visitor) throws IOException {
    try {
      stored.scan(from, to, visitor);
    } catch (Outcome e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /** A number that no stored row has. It stays unique if the batch is the first to use it. */
  long newNumber(RowStore.Batch batch) throws IOException {
    if (numbered.get() == 0) {
      byte[] row = stored.get(SERIES);
      long last = row == null ? 0 : ByteBuffer.wrap(RowPage.open(row)).getLong();
      numbered.compareAndSet(0, (last + 1) << SERIES_SHIFT);
    }
    long number = numbered.incrementAndGet();
    batch.put(
        SERIES,
        Checksummed.seal(ByteBuffer.allocate(Long.BYTES).putLong(number >>> SERIES_SHIFT).array()));
    return number;
  }
}
