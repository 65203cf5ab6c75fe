package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.KeptObjectRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.posix.Layouts;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The names, attributes and xattrs of a volume as of one snapshot. For each key, the first row that
 * was kept for this snapshot or a newer one counts, else the present row ({@link
 * SnapshotRowVersions}).
 *
 * <p>The present rows are those of all volumes. The caller asks only for inodes of the volume of
 * the snapshot. Confined to one query.
 */
public final class SnapshotView implements KvReader {
  /** So many rows of each snapshot are in memory during a scan. */
  private static final int WINDOW_ROWS = 256;

  private final KvReader state;
  private final long snapshot;

  /** This snapshot and all newer ones, newest first. */
  private final List<Long> layers;

  /**
   * @param snapshots of the volume, oldest first
   * @param snapshot id of one of them
   */
  public SnapshotView(KvReader state, List<SnapshotRecord> snapshots, long snapshot) {
    this.state = state;
    this.snapshot = snapshot;
    this.layers = new ArrayList<>(SnapshotRowVersions.ids(snapshots));
    layers.removeIf(each -> each < snapshot);
    Collections.reverse(layers);
  }

  @Override
  public byte[] get(byte[] key) {
    if (isNewer(key)) {
      return null;
    }
    for (int i = layers.size() - 1; i >= 0; i--) {
      byte[] kept = state.get(SnapshotRowVersions.key(layers.get(i), key));
      if (kept != null) {
        return SnapshotRowVersions.decode(kept);
      }
    }
    return state.get(key);
  }

  private boolean isNewer(byte[] key) {
    return KeyLayout.isOfInode(key) && Keys.number(key, Keys.FIRST_ID) > snapshot;
  }

  /**
   * The object that has the bytes of a file as of the snapshot; 0 = the file is empty, is no
   * regular file, or has lost its bytes in a restore (P34).
   *
   * @param file as of the snapshot
   */
  public long objectOf(Attributes file) {
    if (file.getType() != FileType.REGULAR || Layouts.objectSize(file) == 0) {
      return 0;
    }
    KeptObjectRecord kept =
        SnapshotRowVersions.decodeObject(get(KeyLayout.object(file.getInode())));
    if (kept == null || !kept.getWhole()) {
      return file.getInode();
    }
    Inode object = new Rows(state).inode(kept.getObject());
    return object != null && object.isDoubted() ? 0 : kept.getObject();
  }

  /**
   * Up to {@code max} keys, from {@code from} on, of rows and objects that may have changed since
   * the snapshot.
   */
  List<byte[]> changedKeys(byte[] from, int max) {
    return keptKeys(state, layers, from, max);
  }

  /** The same of what is kept for these snapshots. */
  static List<byte[]> keptKeys(KvReader state, List<Long> layers, byte[] from, int max) {
    TreeSet<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned);
    for (long layer : layers) {
      state.scan(
          SnapshotRowVersions.key(layer, from),
          SnapshotRowVersions.key(layer, Keys.endOf(KeyLayout.OBJECT)),
          (kept, _) -> {
            byte[] key = SnapshotRowVersions.keyIn(kept);
            keys.add(key);
            return keys.size() <= max || !Arrays.equals(keys.pollLast(), key);
          });
    }
    return List.copyOf(keys);
  }

  @Override
  public void scan(byte[] from, byte[] to, Visitor visitor) {
    byte[] next = from;
    while (next != null) {
      Window window = new Window(next, to);
      next = window.visit(visitor) ? window.end : null;
    }
  }

  /** The rows of one part of a scan. Later layers replace the rows of earlier ones. */
  private final class Window {
    private final NavigableMap<byte[], byte[]> rows = new TreeMap<>(Arrays::compareUnsigned);

    /** Up to here the rows of all layers are known; null = to the end of the scan. */
    private byte[] end;

    Window(byte[] from, byte[] to) {
      read(from, to, false);
      for (long layer : layers) {
        byte[] last =
            to == null
                ? Keys.endOf(SnapshotRowVersions.all(layer))
                : SnapshotRowVersions.key(layer, to);
        read(SnapshotRowVersions.key(layer, from), last, true);
      }
    }

    private void read(byte[] from, byte[] to, boolean kept) {
      int[] count = {0};
      state.scan(
          from,
          to,
          (found, value) -> {
            byte[] key = kept ? SnapshotRowVersions.keyIn(found) : found;
            count[0]++;
            if (count[0] > WINDOW_ROWS) {
              end = end == null || Arrays.compareUnsigned(key, end) < 0 ? key : end;
              return false;
            }
            rows.put(key, kept ? SnapshotRowVersions.decode(value) : value);
            return true;
          });
    }

    /** Returns false if the visitor has had enough. */
    boolean visit(Visitor visitor) {
      NavigableMap<byte[], byte[]> known = end == null ? rows : rows.headMap(end, false);
      for (Map.Entry<byte[], byte[]> row : known.entrySet()) {
        boolean there = row.getValue() != null && !isNewer(row.getKey());
        if (there && !visitor.onPair(row.getKey(), row.getValue())) {
          return false;
        }
      }
      return true;
    }
  }
}
