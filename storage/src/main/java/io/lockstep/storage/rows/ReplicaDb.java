package io.lockstep.storage.rows;

import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.marks.MarksFormat;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.registry.ReplicaRecord;
import io.lockstep.storage.registry.ReplicaState;
import io.lockstep.wire.message.SetConfigMessage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Stores what a daemon knows of its replicas and objects beside the bytes: registry,
 * configurations, marks, checksums, block maps.
 *
 * <p>The first failed write stops the store. What reached the disk is then unknown, so every later
 * write fails, and other members rebuild this one.
 *
 * <p>Immutable but for one flag; its rows guard themselves.
 */
public final class ReplicaDb implements AutoCloseable {
  /** Receives rows in order. Returns false to end the scan. */
  public interface RowConsumer {
    boolean onRow(ObjectKey key, ObjectMarks marks);
  }

  private static final byte RECORD_VERSION = 1;
  private static final int RECORD_BYTES = 1 + 1 + 1 + 3 * 8;

  private final RowStore store;
  private final SharedRows rows;
  private final BatchTally tally = new BatchTally();
  private volatile @Nullable String failure;

  /** Opens the store in RocksDB. */
  public ReplicaDb(Path directory) throws IOException {
    this(new RocksRows(directory));
  }

  public ReplicaDb(RowStore rows) {
    this.store = rows;
    this.rows = new SharedRows(rows);
  }

  /** Reads the tally. Called once, before the agents run. */
  public void openTally() throws IOException, Outcome {
    tally.open(rows);
  }

  public BatchTally tally() {
    return tally;
  }

  public SharedRows sharedRows() {
    return rows;
  }

  public DbBatch batch() {
    return new DbBatch(rows.newBatch());
  }

  /**
   * Applies the whole batch or nothing. It is durable on return if any change in it must be. After
   * a failure, even an empty batch fails: the marks in memory that it relies on may not be stored.
   */
  public void commit(DbBatch batch) throws IOException {
    checkUsable();
    if (!batch.isEmpty()) {
      write(batch, batch.isDurable());
    }
  }

  /** Makes all commits so far durable. */
  public void sync() throws IOException {
    try (DbBatch batch = batch()) {
      batch.requireSync();
      commit(batch);
    }
  }

  public void checkUsable() throws IOException {
    if (failure != null) {
      throw new IOException("the database failed earlier: " + failure);
    }
  }

  private void write(DbBatch batch, boolean sync) throws IOException {
    checkUsable();
    try {
      if (sync) {
        tally.writeSynced(rows, batch.rows());
      } else {
        rows.write(batch.rows(), /* sync= */ false);
      }
    } catch (IOException e) {
      failure = e.getMessage();
      throw e;
    }
  }

  /** The marks of an object; NONE if it has no row. */
  public ObjectMarks marks(ObjectKey key) throws IOException, Outcome {
    byte[] value = get(DbKeys.ofObject(DbKeys.MARKS, key));
    return value == null ? ObjectMarks.NONE : decode(key, value);
  }

  private static ObjectMarks decode(ObjectKey key, byte[] value) throws Outcome {
    return MarksFormat.decode(Checksummed.open(value, "the record of object " + key));
  }

  public byte @Nullable [] sums(ObjectKey key, int group) throws IOException, Outcome {
    byte[] value = get(DbKeys.ofSums(key, group));
    return value == null ? null : Checksummed.open(value, "the checksums of object " + key);
  }

  public byte @Nullable [] freed(ObjectKey key) throws IOException {
    return get(DbKeys.ofObject(DbKeys.FREED, key));
  }

  public byte @Nullable [] reserved(ObjectKey key) throws IOException, Outcome {
    byte[] value = get(DbKeys.ofObject(DbKeys.RESERVED, key));
    return value == null ? null : Checksummed.open(value, "the reservation of object " + key);
  }

  /** The row of an inline object, with its checksum. Empty if there is none. */
  public byte[] inlineRow(ObjectKey key) throws IOException {
    return Objects.requireNonNullElse(get(DbKeys.ofObject(DbKeys.INLINE, key)), new byte[0]);
  }

  /** A row of a block map, or null. Throws {@link LostLayer} if it is damaged. */
  public byte @Nullable [] mapRow(byte[] key) throws IOException {
    byte[] value = get(key);
    try {
      return value == null ? null : Checksummed.open(value, "a row of a block map");
    } catch (Outcome e) {
      throw new LostLayer(e.getMessage());
    }
  }

  /** The objects of a set that have a block map. */
  public List<ObjectKey> layered(long set) throws IOException {
    byte[] from = DbKeys.ofSet(DbKeys.LAYERED, set);
    return keys(from, DbKeys.behindSet(DbKeys.LAYERED, set), Integer.MAX_VALUE).stream()
        .map(key -> new ObjectKey(set, DbKeys.inode(key)))
        .toList();
  }

  /** The objects of a family. */
  public List<ObjectKey> relatives(Family family) throws IOException {
    return relatives(family, Integer.MAX_VALUE);
  }

  public List<ObjectKey> relatives(Family family, int countMax) throws IOException {
    byte[] to = DbKeys.ofRelative(new Family(family.set(), family.id() + 1), 0);
    return keys(DbKeys.ofRelative(family, 0), to, countMax).stream()
        .map(key -> new ObjectKey(family.set(), DbKeys.relative(key)))
        .toList();
  }

  /** The first keys with {@code from <= key < to}. */
  public List<byte[]> keys(byte[] from, byte[] to, int countMax) throws IOException {
    List<byte[]> keys = new ArrayList<>();
    try {
      rows.scan(from, to, (key, _) -> keys.add(key) && keys.size() < countMax);
    } catch (Outcome e) {
      throw new IOException(e.getMessage(), e);
    }
    return keys;
  }

  private byte @Nullable [] get(byte[] key) throws IOException {
    return rows.get(key);
  }

  /** Visits the objects of a set by inode, after {@code cursor} if it is not 0. */
  public void scan(long set, long cursor, boolean markedOnly, RowConsumer consumer)
      throws IOException, Outcome {
    byte kind = markedOnly ? DbKeys.MARKED : DbKeys.MARKS;
    byte[] from =
        cursor == 0
            ? DbKeys.ofSet(kind, set)
            : DbKeys.behindObject(kind, new ObjectKey(set, cursor));
    rows.scan(
        from,
        DbKeys.behindSet(kind, set),
        (row, value) -> {
          ObjectKey key = new ObjectKey(set, DbKeys.inode(row));
          ObjectMarks marks =
              markedOnly
                  ? decodeOrNone(key, get(DbKeys.ofObject(DbKeys.MARKS, key)))
                  : decode(key, value);
          return consumer.onRow(key, marks);
        });
  }

  /**
   * The highest inode that has a row in this set; 0 if none has. Rows can only be scanned upwards,
   * so this bisects. It may miss rows that are added meanwhile.
   */
  public long highestInode(long set) throws IOException {
    long found = 0;
    long limit = -1;
    while (found != limit) {
      long middle = found + ((limit - found) >>> 1);
      List<byte[]> above =
          keys(
              DbKeys.behindObject(DbKeys.MARKS, new ObjectKey(set, middle)),
              DbKeys.behindObject(DbKeys.MARKS, new ObjectKey(set, limit)),
              1);
      if (above.isEmpty()) {
        limit = middle;
      } else {
        found = DbKeys.inode(above.getFirst());
      }
    }
    return found;
  }

  /** Visits the objects of all sets after this one, as they were when the scan began. */
  public void scanAll(ObjectKey after, RowConsumer consumer) throws IOException, Outcome {
    rows.scan(
        DbKeys.behindObject(DbKeys.MARKS, after),
        DbKeys.behind(DbKeys.MARKS),
        (row, value) -> {
          ObjectKey key = new ObjectKey(DbKeys.set(row), DbKeys.inode(row));
          return consumer.onRow(key, decode(key, value));
        });
  }

  private static ObjectMarks decodeOrNone(ObjectKey key, byte[] value) throws Outcome {
    return value == null ? ObjectMarks.NONE : decode(key, value);
  }

  /** Stores a registry record; durable on return. */
  public void putRecord(ReplicaRecord record) throws IOException {
    ByteBuffer value = ByteBuffer.allocate(RECORD_BYTES);
    value.put(RECORD_VERSION).put((byte) record.state().number());
    value.put((byte) (record.whole() ? 1 : 0));
    value.putLong(record.set()).putLong(record.volume()).putLong(record.epoch());
    try (DbBatch batch = batch()) {
      batch.rows().put(DbKeys.ofSet(DbKeys.RECORD, record.set()), Checksummed.seal(value.array()));
      write(batch, true);
    }
  }

  /** Removes the replica's record and all rows of its objects; durable on return. */
  public void removeReplica(long set) throws IOException {
    try (DbBatch batch = batch()) {
      checkUsable();
      rows.removeSet(set, batch.rows());
      for (byte kind : DbKeys.OF_OBJECTS) {
        batch.rows().deleteRange(DbKeys.ofSet(kind, set), DbKeys.behindSet(kind, set));
      }
      batch.rows().delete(DbKeys.ofSet(DbKeys.RECORD, set));
      batch.rows().delete(DbKeys.ofSet(DbKeys.CONFIG, set));
      batch.rows().delete(DbKeys.ofSet(DbKeys.COMPARED, set));
      batch.rows().delete(DbKeys.ofSet(DbKeys.SCRUBBED, set));
      batch.rows().delete(DbKeys.ofSet(DbKeys.PROVING, set));
      batch.rows().delete(DbKeys.ofSet(DbKeys.SCRUBBING, set));
      write(batch, true);
    }
  }

  public List<ReplicaRecord> records() throws IOException, Outcome {
    List<ReplicaRecord> records = new ArrayList<>();
    for (byte[] sealed : values(DbKeys.RECORD)) {
      ByteBuffer value = ByteBuffer.wrap(Checksummed.open(sealed, "a registry record"));
      int version = value.get();
      ReplicaState state = ReplicaState.ofNumber(value.get());
      boolean whole = value.get() != 0;
      if (version != RECORD_VERSION || state == null) {
        throw new Outcome(ErrorCode.WRONG_VERSION, "a registry record has format " + version);
      }
      records.add(
          new ReplicaRecord(value.getLong(), value.getLong(), state, value.getLong(), whole));
    }
    return records;
  }

  /** Stores the adopted configuration of a set; durable on return (P9). */
  public void putConfig(SetConfigMessage config) throws IOException {
    try (DbBatch batch = batch()) {
      batch
          .rows()
          .put(
              DbKeys.ofSet(DbKeys.CONFIG, config.getSet()), Checksummed.seal(config.toByteArray()));
      write(batch, true);
    }
  }

  public List<SetConfigMessage> configs() throws IOException, Outcome {
    List<SetConfigMessage> configs = new ArrayList<>();
    for (byte[] sealed : values(DbKeys.CONFIG)) {
      try {
        configs.add(
            SetConfigMessage.parseFrom(Checksummed.open(sealed, "an adopted configuration")));
      } catch (InvalidProtocolBufferException e) {
        throw new Outcome(ErrorCode.CORRUPT, "an adopted configuration: " + e.getMessage());
      }
    }
    return configs;
  }

  /**
   * Stores up to which inode a heal has compared all objects of a new replica. Needs no sync: what
   * is lost is compared again.
   */
  public void putCompared(long set, long inode) throws IOException {
    putNumber(DbKeys.COMPARED, set, inode);
  }

  /** What {@link #putCompared} has stored, or 0. */
  public long compared(long set) throws IOException, Outcome {
    return number(DbKeys.COMPARED, set);
  }

  /**
   * Stores when a scrub has compared the whole replica; 0 = never since it was built. The next
   * scrub begins at the start.
   */
  public void putScrubbed(long set, long wallTimeMs) throws IOException {
    try (DbBatch batch = batch()) {
      batch.rows().delete(DbKeys.ofSet(DbKeys.SCRUBBING, set));
      batch.rows().delete(DbKeys.ofSet(DbKeys.PROVING, set));
      write(batch, false);
    }
    putNumber(DbKeys.SCRUBBED, set, wallTimeMs);
  }

  /** Stores how far a scrub is. Needs no sync: what is lost is read again. */
  public void putScrubPosition(long set, ScrubPosition position) throws IOException {
    try (DbBatch batch = batch()) {
      batch.rows().put(DbKeys.ofSet(DbKeys.SCRUBBING, set), position.encode());
      write(batch, false);
    }
  }

  /** Stores for which members the present scrub proves that the replica is whole (P23). */
  public void putProving(long set, long members) throws IOException {
    putNumber(DbKeys.PROVING, set, members);
  }

  /** What {@link #putProving} has stored since the last {@link #putScrubbed}, or 0. */
  public long proving(long set) throws IOException, Outcome {
    return number(DbKeys.PROVING, set);
  }

  /** Where the next scrub begins. */
  public ScrubPosition scrubPosition(long set) throws IOException, Outcome {
    byte[] value = get(DbKeys.ofSet(DbKeys.SCRUBBING, set));
    return value == null ? ScrubPosition.START : ScrubPosition.decode(value);
  }

  /** What {@link #putScrubbed} has stored, or 0. */
  public long scrubbed(long set) throws IOException, Outcome {
    return number(DbKeys.SCRUBBED, set);
  }

  /** Stores the series of layer numbers that this run uses; durable on return. */
  public void putLayerSeries(long series) throws IOException {
    putNumber(DbKeys.SERIES, 0, series);
    sync();
  }

  /** What {@link #putLayerSeries} has stored, or 0. */
  public long layerSeries() throws IOException, Outcome {
    return number(DbKeys.SERIES, 0);
  }

  private void putNumber(byte kind, long set, long number) throws IOException {
    byte[] value = ByteBuffer.allocate(Long.BYTES).putLong(number).array();
    try (DbBatch batch = batch()) {
      batch.rows().put(DbKeys.ofSet(kind, set), Checksummed.seal(value));
      write(batch, false);
    }
  }

  private long number(byte kind, long set) throws IOException, Outcome {
    byte[] value = get(DbKeys.ofSet(kind, set));
    return value == null
        ? 0
        : ByteBuffer.wrap(Checksummed.open(value, "the number in row " + (char) kind)).getLong();
  }

  private List<byte[]> values(byte kind) throws IOException, Outcome {
    List<byte[]> values = new ArrayList<>();
    rows.scan(
        DbKeys.first(kind),
        DbKeys.behind(kind),
        (_, value) -> {
          values.add(value);
          return true;
        });
    return values;
  }

  /** See {@link RowStore#damage}. */
  public String damage() {
    return store.damage();
  }

  /** Whether this run has left the database closed, because it is damaged (P36). */
  public boolean isUnopened() {
    return store instanceof NoRows;
  }

  /** See {@link RowStore#isTakenAsItIs}. */
  public boolean isTakenAsItIs() {
    return store.isTakenAsItIs();
  }

  /** See {@link RowStore#scrub}. */
  public void scrub() {
    store.scrub();
  }

  /** The failure that stopped the store, or null. */
  public @Nullable String failure() {
    return failure;
  }

  @Override
  public void close() {
    rows.close();
  }
}
