package io.lockstep.metadata.raft;

import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.message.DigestRow;
import io.lockstep.wire.message.LogEntry;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * A running checksum over the rows of the state, by which masters notice that they differ (P38).
 *
 * <p>The first entry of each second takes a step: it reads the next rows, and adds them to the
 * digest. After the last row comes the first one again. The entry's own time decides that, so all
 * masters take the same steps. The digest covers stored rows instead of changes, because a store
 * that has lost rows has seen all changes, too. It is itself a row, in the entry's batch, so a
 * restart or a checkpoint keeps both its place and any difference:
 *
 * <pre>
 * fe -> index of the entry (8), its second (8), digest (4), the next key
 * </pre>
 *
 * <p>All of this is part of the fifth feature level, including the limits. Confined to Ratis'
 * updater thread, but for {@link #recent}.
 */
final class StateDigest {
  static final int STEP_ROWS = 1024;
  private static final int STEP_BYTES = 256 << 10;
  private static final int RECENT_MAX = 16;
  private static final byte[] KEY = {(byte) 0xfe};
  private static final int SECOND_AT = 8;
  private static final int DIGEST_AT = 16;
  private static final int NEXT_AT = 20;

  private final Consumer<Throwable> onUnreadable;
  private ByteBuffer row = ByteBuffer.allocate(NEXT_AT);
  private volatile List<DigestRow> recent = List.of();

  StateDigest(Consumer<Throwable> onUnreadable) {
    this.onUnreadable = onUnreadable;
  }

  /** The last steps, the newest first. */
  List<DigestRow> recent() {
    return recent;
  }

  /** Goes on from a state that was opened or installed. */
  void load(KvReader state) {
    byte[] stored = state.get(KEY);
    row = ByteBuffer.wrap(stored == null ? new byte[NEXT_AT] : stored);
    recent = stored == null ? List.of() : List.of(lastStep());
  }

  /** Called after each entry, before its batch is committed. */
  void maybeStep(KvTransaction state, LogEntry entry, long index) {
    if (entry.getVersion() < FeatureLevel.FIFTH || entry.getOperationsCount() == 0) {
      return;
    }
    long second = TimeUnit.NANOSECONDS.toSeconds(entry.getOperations(0).getWallTimeNs());
    if (second == row.getLong(SECOND_AT)) {
      return;
    }
    Step step = new Step();
    step.add(row.array());
    try {
      state.scan(Arrays.copyOfRange(row.array(), NEXT_AT, row.capacity()), KEY, step);
    } catch (RocksKvStore.StoreFailure e) {
      if (MasterDamage.in(e).isEmpty()) {
        throw e;
      }
      // The entry does not need these rows, and this master may be the only one.
      onUnreadable.accept(e.getCause());
    }
    row = ByteBuffer.allocate(NEXT_AT + step.next.length);
    row.putLong(index).putLong(second).putInt((int) step.crc.getValue()).put(step.next);
    state.put(KEY, row.array());
    recent = Stream.concat(Stream.of(lastStep()), recent.stream()).limit(RECENT_MAX).toList();
  }

  private DigestRow lastStep() {
    return DigestRow.newBuilder().setIndex(row.getLong(0)).setDigest(row.getInt(DIGEST_AT)).build();
  }

  /** Confined to one scan. */
  private static final class Step implements KvReader.Visitor {
    private final CRC32C crc = new CRC32C();
    private byte[] next = {};
    private int rows;
    private long bytes;

    @Override
    public boolean onPair(byte[] key, byte[] value) {
      if (rows == STEP_ROWS || bytes >= STEP_BYTES) {
        next = key;
        return false;
      }
      rows++;
      add(key);
      if (!MasterState.mayDifferByVersion(key)) {
        add(value);
      }
      return true;
    }

    void add(byte[] part) {
      crc.update(part.length);
      crc.update(part);
      bytes += part.length;
    }
  }
}
