package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.DbKeys;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.rows.MapFormat;
import io.lockstep.storage.rows.MapFormat.Header;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.rows.RowStore;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Says for each block of one object which layer has it. A block has the same offset in its layer as
 * in the object. The map is flat: a read costs the same however many copies were made.
 *
 * <p>A stored map must never name a block that is not durable (I12). So changes stay in memory at
 * first. A sync {@link #seal seals} them, syncs the head, and then {@link #store stores} them.
 * Stored groups are not kept in memory: each use reads them from the database (I7).
 *
 * <p>Confined to its maker.
 */
final class BlockMap {
  /** In place of a layer: the block is zero. */
  static final long HOLE = 0;

  private static final int GROUP = MapFormat.GROUP_BLOCKS;
  private static final int NO_GROUP = Integer.MAX_VALUE;

  /** In place of a damaged header. Such a map can only be removed. */
  private static final Header DAMAGED = new Header(0, 0, 0, 0, 0, 0);

  /** The blocks [from, to) are in one layer. Immutable. */
  record Run(long layer, long from, long to) {
    Range bytes() {
      return new Range(from * Limits.BLOCK_BYTES, to * Limits.BLOCK_BYTES);
    }

    /** Enters this run into a list of layers that begins with the block {@code first}. */
    void fill(long[] layers, long first) {
      Arrays.fill(layers, (int) (from - first), (int) (to - first), layer);
    }
  }

  /** The changes between two seals. */
  private static final class Changes {
    final TreeMap<Integer, byte[]> groups = new TreeMap<>();

    /** Older rows from this group on are void, because the object was truncated. */
    int voidFrom = NO_GROUP;

    @Nullable Header header;

    /** Whether a block of a frozen layer may have left the map. */
    boolean releases;
  }

  private final ReplicaDb db;
  private final ObjectKey key;
  private Header header;

  /** The newest first. All others are sealed. */
  private final ArrayDeque<Changes> unstored = new ArrayDeque<>(List.of(new Changes()));

  private BlockMap(ReplicaDb db, ObjectKey key, Header header) {
    this.db = db;
    this.key = key;
    this.header = header;
  }

  /** The stored map of an object, or null if the object is plain. */
  static @Nullable BlockMap load(ReplicaDb db, ObjectKey key) throws IOException {
    try {
      byte[] row = db.mapRow(DbKeys.ofObject(DbKeys.LAYERED, key));
      return row == null ? null : new BlockMap(db, key, MapFormat.decodeHeader(row));
    } catch (LostLayer _) {
      return new BlockMap(db, key, DAMAGED);
    }
  }

  void checkHeader() throws LostLayer {
    if (header.equals(DAMAGED)) {
      throw new LostLayer("the header of the block map of " + key + " has a wrong checksum");
    }
  }

  /** A map for an object that was plain until now. It is not stored yet. */
  static BlockMap create(ReplicaDb db, ObjectKey key, Header header) {
    BlockMap map = new BlockMap(db, key, header);
    map.setHeader(header);
    return map;
  }

  Header header() {
    return header;
  }

  Family family() {
    return new Family(key.set(), header.family());
  }

  long head() {
    return header.head();
  }

  boolean isFrozen(long layer) {
    return layer != HOLE && layer != head();
  }

  // ---- looking up

  long layer(long block) throws IOException {
    return layers(group(block))[(int) (block % GROUP)];
  }

  /** The runs that cover the blocks [from, to), in order. */
  List<Run> runs(long from, long to) throws IOException {
    return runs(from, to, Integer.MAX_VALUE);
  }

  /** The same, but ends early when about {@code looksMax} rows were read or runs were found. */
  List<Run> runs(long from, long to, int looksMax) throws IOException {
    List<Run> runs = new ArrayList<>();
    long at = from;
    for (int looks = 0; at < to && Math.max(looks, runs.size()) < looksMax; looks++) {
      long end = Math.min(to, (at / GROUP + 1) * GROUP);
      byte[] row = row(group(at));
      if (row == null) {
        // Skipping costs more than a look, so a read does not try it.
        end =
            to - end <= GROUP
                ? end
                : Math.min(to, (long) nextRow(group(end), group(to) + 1) * GROUP);
        append(runs, header.base(), at, Math.min(end, header.baseBlocks()));
        append(runs, HOLE, Math.max(at, header.baseBlocks()), end);
      } else {
        long[] layers = MapFormat.decodeGroup(row);
        for (long next = at + 1; next <= end; next++) {
          long layer = layers[(int) (at % GROUP)];
          if (next == end || layers[(int) (next % GROUP)] != layer) {
            append(runs, layer, at, next);
            at = next;
          }
        }
      }
      at = end;
    }
    return runs;
  }

  /** The first block of the next group that may have a row, or {@code end}. */
  long nextWithRow(long block, long end) throws IOException {
    return block >= end ? end : Math.min(end, (long) nextRow(group(block), group(end) + 1) * GROUP);
  }

  /** The parts of a range of bytes that are in the head. The range begins at a block. */
  List<Range> inHead(Range range) throws IOException {
    return runs(range.offset() / Limits.BLOCK_BYTES, BlockSums.blocks(range.end())).stream()
        .filter(run -> run.layer() == head())
        .map(run -> new Range(run.bytes().offset(), Math.min(range.end(), run.bytes().end())))
        .toList();
  }

  private static void append(List<Run> runs, long layer, long from, long to) {
    if (from < to) {
      int last = runs.size() - 1;
      boolean continues = last >= 0 && runs.get(last).layer() == layer;
      runs.add(new Run(layer, continues ? runs.remove(last).from() : from, to));
    }
  }

  private long[] layers(int group) throws IOException {
    byte[] row = row(group);
    if (row != null) {
      return MapFormat.decodeGroup(row);
    }
    long[] layers = new long[GROUP];
    long inBase = Math.max(0, header.baseBlocks() - (long) group * GROUP);
    Arrays.fill(layers, 0, (int) Math.min(GROUP, inBase), header.base());
    return layers;
  }

  private byte @Nullable [] row(int group) throws IOException {
    checkHeader();
    for (Changes changes : unstored) {
      byte[] row = changes.groups.get(group);
      if (row != null || group >= changes.voidFrom) {
        return row;
      }
    }
    return db.mapRow(DbKeys.ofMap(key, group));
  }

  /** The first group from this one on that may have a row. Does not look from {@code end} on. */
  private int nextRow(int group, int end) throws IOException {
    List<byte[]> stored = db.keys(DbKeys.ofMap(key, group), DbKeys.ofMap(key, end), 1);
    int next = stored.isEmpty() ? NO_GROUP : DbKeys.group(stored.getFirst());
    for (Changes changes : unstored) {
      Integer changed = changes.groups.ceilingKey(group);
      next = changed == null ? next : Math.min(next, changed);
    }
    return next;
  }

  private static int group(long block) {
    return Math.toIntExact(block / GROUP);
  }

  // ---- changing

  void put(Run run) throws IOException {
    Changes changes = unstored.getFirst();
    long block = run.from();
    while (block < run.to()) {
      int group = group(block);
      long[] layers = layers(group);
      boolean changed = false;
      for (int i = (int) (block % GROUP); i < GROUP && block < run.to(); i++, block++) {
        changed |= layers[i] != run.layer();
        changes.releases |= isFrozen(layers[i]);
        layers[i] = run.layer();
      }
      if (changed) {
        changes.groups.put(group, MapFormat.encode(layers));
      }
    }
  }

  /**
   * Gives each block of a group the layer {@code to}, if it is in the layer that {@code from} has
   * for it. Returns those blocks, counted from the group's first.
   */
  BitSet move(long first, long[] from, long to) throws IOException {
    long[] layers = layers(group(first));
    BitSet moved = new BitSet();
    for (int i = 0; i < GROUP; i++) {
      if (from[i] != HOLE && layers[i] == from[i]) {
        layers[i] = to;
        moved.set(i);
      }
    }
    if (!moved.isEmpty()) {
      unstored.getFirst().groups.put(group(first), MapFormat.encode(layers));
      unstored.getFirst().releases = true;
    }
    return moved;
  }

  /** Notes the size of the object. Blocks beyond it become holes. */
  void resize(long sizeBytes) throws IOException {
    checkHeader();
    if (sizeBytes < header.sizeBytes()) {
      long blocks = BlockSums.blocks(sizeBytes);
      int groups = group(blocks + GROUP - 1);
      put(new Run(HOLE, blocks, (long) groups * GROUP));
      Changes changes = unstored.getFirst();
      changes.groups.tailMap(groups).clear();
      changes.voidFrom = Math.min(changes.voidFrom, groups);
      changes.releases = true;
    }
    if (sizeBytes != header.sizeBytes()) {
      setHeader(header.withSize(sizeBytes));
    }
  }

  void setHeader(Header next) {
    header = next;
    unstored.getFirst().header = next;
  }

  // ---- storing

  /** Sets the changes so far aside for {@link #store}. Returns whether there is any to store. */
  boolean seal() {
    Changes changes = unstored.getFirst();
    if (changes.header != null || !changes.groups.isEmpty()) {
      unstored.addFirst(new Changes());
    }
    return unstored.size() > 1;
  }

  /**
   * Writes the sealed changes, all or none. They are durable with the next sync of the database.
   * Returns whether a block of a frozen layer may have left the map.
   */
  boolean store() throws IOException {
    boolean releases = false;
    try (DbBatch batch = db.batch()) {
      List<Changes> all = new ArrayList<>(unstored);
      for (int i = all.size() - 1; i > 0; i--) {
        write(all.get(i), batch.rows());
        releases |= all.get(i).releases;
      }
      db.commit(batch);
    }
    unstored.retainAll(List.of(unstored.getFirst()));
    return releases;
  }

  private void write(Changes changes, RowStore.Batch rows) {
    if (changes.voidFrom != NO_GROUP) {
      removeGroups(changes.voidFrom, rows);
    }
    changes.groups.forEach(
        (group, row) -> rows.put(DbKeys.ofMap(key, group), Checksummed.seal(row)));
    if (changes.header != null) {
      byte[] row = MapFormat.encode(changes.header);
      rows.put(DbKeys.ofObject(DbKeys.LAYERED, key), Checksummed.seal(row));
      rows.put(DbKeys.ofRelative(family(), key.inode()), new byte[0]);
    }
  }

  /**
   * Has the batch store the header of a map that takes all groups of a donor. Nothing is unstored.
   */
  void takeBase(Header donor, DbBatch batch) {
    header =
        new Header(
            header.family(),
            head(),
            header.frozen(),
            donor.base(),
            donor.baseBlocks(),
            donor.sizeBytes());
    Changes changes = new Changes();
    changes.header = header;
    write(changes, batch.rows());
  }

  /** Removes all rows of the map. That is durable with the next sync of the database. */
  void remove() throws IOException {
    try (DbBatch batch = db.batch()) {
      removeGroups(0, batch.rows());
      batch.rows().delete(DbKeys.ofObject(DbKeys.LAYERED, key));
      familyKeys().forEach(batch.rows()::delete);
      db.commit(batch);
    }
  }

  private List<byte[]> familyKeys() throws IOException {
    if (!header.equals(DAMAGED)) {
      return List.of(DbKeys.ofRelative(family(), key.inode()));
    }
    byte[] from = DbKeys.ofSet(DbKeys.FAMILY, key.set());
    return db.keys(from, DbKeys.behindSet(DbKeys.FAMILY, key.set()), Integer.MAX_VALUE).stream()
        .filter(row -> DbKeys.relative(row) == key.inode())
        .toList();
  }

  private void removeGroups(int from, RowStore.Batch rows) {
    rows.deleteRange(DbKeys.ofMap(key, from), DbKeys.behindObject(DbKeys.MAP, key));
  }
}
