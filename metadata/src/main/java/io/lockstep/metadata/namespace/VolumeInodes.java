package io.lockstep.metadata.namespace;

import io.lockstep.core.Check;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.StoredLevel;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads the store, but skips the inodes of other volumes in a scan of inodes. An index of the
 * inodes by volume makes that cheap.
 *
 * <p>From feature level 5 on, each new inode enters the index, and {@link #index} adds the older
 * ones in steps. Until it has ended, scans skip nothing. Either way they find the volume's own
 * inodes in the same order, so a cursor stays valid when the index becomes complete.
 *
 * <p>Confined to one operation of the log.
 */
public final class VolumeInodes implements KvReader {
  private final KvReader state;
  private final long volume;

  private VolumeInodes(KvReader state, long volume) {
    this.state = state;
    this.volume = volume;
  }

  /** A reader whose scans may skip the inodes of other volumes. The caller must not rely on it. */
  static KvReader of(KvReader state, long volume) {
    return isComplete(state) ? new VolumeInodes(state, volume) : state;
  }

  /** Whether the index has all inodes. It then stays so. */
  public static boolean isComplete(KvReader state) {
    byte[] progress = state.get(KeyLayout.unindexed());
    return progress != null && progress.length == 0;
  }

  /** Adds up to {@code rowsMax} inodes from before feature level 5 to the index. */
  public static void index(KvTransaction state, int rowsMax) {
    if (!isKept(state) || isComplete(state)) {
      return;
    }
    List<Inode> inodes = new ArrayList<>();
    state.scan(
        KeyLayout.inode(Keys.numberOr0(state.get(KeyLayout.unindexed()))),
        Keys.endOf(KeyLayout.INODE),
        (_, value) -> inodes.add(Inode.decode(value)) && inodes.size() <= rowsMax);
    inodes.stream().limit(rowsMax).forEach(inode -> put(state, inode));
    state.put(
        KeyLayout.unindexed(),
        inodes.size() > rowsMax ? Keys.numbers(inodes.get(rowsMax).id()) : KeyLayout.NOTHING);
  }

  static void onCreated(KvTransaction state, Inode inode) {
    if (isKept(state)) {
      put(state, inode);
    }
  }

  static void onDeleted(KvTransaction state, Inode inode) {
    if (isKept(state)) {
      state.delete(KeyLayout.volumeIndex(inode.volume(), inode.id()));
    }
  }

  private static boolean isKept(KvReader state) {
    return StoredLevel.of(state) >= FeatureLevel.FIFTH;
  }

  private static void put(KvTransaction state, Inode inode) {
    state.put(KeyLayout.volumeIndex(inode.volume(), inode.id()), KeyLayout.NOTHING);
  }

  @Override
  public byte[] get(byte[] key) {
    return state.get(key);
  }

  @Override
  public void scan(byte[] from, byte[] to, Visitor visitor) {
    if (from[0] != KeyLayout.INODE) {
      state.scan(from, to, visitor);
      return;
    }
    Check.that(from.length == Keys.SECOND_ID, "a scan begins at a key of %d bytes", from.length);
    state.scan(
        indexed(from),
        to[0] == KeyLayout.INODE ? indexed(to) : Keys.endOf(KeyLayout.volumeIndexes(volume)),
        (row, _) -> {
          byte[] key = KeyLayout.inode(Keys.number(row, Keys.SECOND_ID));
          byte[] value = state.get(key);
          return value == null || visitor.onPair(key, value);
        });
  }

  private byte[] indexed(byte[] inodeKey) {
    return KeyLayout.volumeIndex(volume, Keys.number(inodeKey, Keys.FIRST_ID));
  }
}
