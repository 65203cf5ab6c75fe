package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.store.BlockMap.Run;
import io.lockstep.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Moves scattered blocks of one object into a {@link GrowingLayer}, where they lie in order. It has
 * three steps: {@link #read}, {@link #write}, and a {@link #trySwitch switch} of each map of the
 * family. A crash may come anywhere, since both places have the same bytes until a sweep frees the
 * one that no map names (I12). No checksum, mark or time changes.
 *
 * <p>A frozen block never changes, so each map that still names its old place may take the new one.
 * A block of the head moves only if its object stays untouched from the read to the switch.
 *
 * <p>Confined to one thread at a time.
 */
public final class Relocation {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final ByteBuffer ZEROS = ByteBuffer.allocate(BLOCK);

  /**
   * What moves of one group of blocks. Each array has the layer that a block leaves, or a hole.
   *
   * @param all also has the blocks of the head
   * @param unchecked the blocks without a checksum. Only those with zeros move, and become holes:
   *     nothing would notice later damage to them.
   * @param zeros the blocks that {@link #write} has filled with zeros
   */
  @SuppressWarnings("ArrayRecordComponent")
  private record Group(
      long first, long[] frozen, long[] all, BitSet unchecked, BitSet zeros, Payload bytes) {}

  private final GrowingLayer target;
  private final Layers layers;
  private final Set<Long> linked;
  private final List<Group> groups = new ArrayList<>();

  /** The object that was read, and how many changes it had at the first read. */
  private @Nullable StoredObject origin;

  private long changes;
  private long writtenBytes;

  /**
   * @param linked the layers whose blocks stay
   */
  public Relocation(GrowingLayer target, Set<Long> linked) {
    this.target = target;
    this.layers = target.layers();
    this.linked = linked;
  }

  public boolean isEmpty() {
    return groups.isEmpty();
  }

  public long writtenBytes() {
    return writtenBytes;
  }

  /**
   * Reads and verifies the group that begins with this block, if moving it pays. Runs on the disk
   * agent of the object, for rising blocks.
   */
  public void read(StoredObject object, long first) throws IOException, Outcome {
    BlockMap map = usableMap(object);
    // Relatives of other sizes may see more of a last block than this object does.
    long end = Math.min(first + Scatter.GROUP_BLOCKS, object.sizeBytes() / BLOCK);
    if (map == null || first >= end) {
      return;
    }
    if (origin == null) {
      origin = object;
      changes = object.backing().unsynced().changes();
    }
    // Writing to a reserved block must need no room, so it stays in the head.
    boolean withHead =
        isUntouched(object) && !object.reservation().overlaps(new Run(0, first, end).bytes());
    LongPredicate movable = layer -> layer == map.head() ? withHead : !linked.contains(layer);
    List<Run> runs = map.runs(first, end);
    if (!Scatter.pays(layers, runs, movable)) {
      return;
    }
    long[] all = layersOf(runs, first, movable);
    long[] frozen = layersOf(runs, first, movable.and(map::isFrozen));
    Payload bytes = object.read(first * BLOCK, (int) (end - first) * BLOCK);
    BitSet unchecked = new BitSet();
    groups.add(new Group(first, frozen, all, unchecked, new BitSet(), bytes));
    // Only a checksum shows that the bytes were read right.
    for (int i = 0; i < all.length; i++) {
      unchecked.set(i, all[i] != BlockMap.HOLE && !object.sums().isKnown(first + i));
      if (unchecked.get(i) && !isZero(bytes, i)) {
        all[i] = BlockMap.HOLE;
        frozen[i] = BlockMap.HOLE;
      }
    }
  }

  private static long[] layersOf(List<Run> runs, long first, LongPredicate wanted) {
    long[] layers = new long[Scatter.GROUP_BLOCKS];
    for (Run run : runs) {
      if (wanted.test(run.layer())) {
        run.fill(layers, first);
      }
    }
    return layers;
  }

  private static boolean isZero(Payload bytes, int index) {
    return bytes.buffers()[0].slice(index * BLOCK, BLOCK).equals(ZEROS);
  }

  private @Nullable BlockMap usableMap(StoredObject object) {
    BlockMap map = object.backing().map();
    boolean sound = !object.isLost() && !object.marks().healing() && !object.marks().tombstone();
    return sound && map != null && map.family().equals(target.family()) ? map : null;
  }

  private boolean isUntouched(StoredObject object) {
    return object == origin
        && object.backing().unsynced().changes() == changes
        && object.marks().isSettled()
        && !object.isUnsynced();
  }

  /** Makes the blocks durable in their new place. Blocks. */
  public void write() throws IOException {
    try {
      NavigableMap<Long, ByteBuffer> parts = new TreeMap<>();
      groups.forEach(group -> addParts(group, parts));
      Group last = groups.getLast();
      long end = last.first * BLOCK + last.bytes.sizeBytes();
      target.append(new Range(groups.getFirst().first * BLOCK, end), parts);
      writtenBytes = parts.values().stream().mapToLong(ByteBuffer::remaining).sum();
    } finally {
      groups.forEach(group -> group.bytes.release());
    }
  }

  private void addParts(Group group, NavigableMap<Long, ByteBuffer> parts) {
    BitSet data = new BitSet();
    for (int i = 0; i < group.all.length; i++) {
      data.set(i, group.all[i] != BlockMap.HOLE && !group.unchecked.get(i) && !isHole(group, i));
      group.zeros.set(i, data.get(i) && isZero(group.bytes, i));
    }
    for (int from = data.nextSetBit(0); from >= 0; ) {
      int to = data.nextClearBit(from);
      parts.put(
          (group.first + from) * BLOCK,
          group.bytes.buffers()[0].slice(from * BLOCK, (to - from) * BLOCK));
      from = data.nextSetBit(to);
    }
  }

  /** A hole stays a hole, and written zeros stay written, so that du shows no change. */
  private boolean isHole(Group group, int index) {
    if (!isZero(group.bytes, index)) {
      return false;
    }
    long offset = (group.first + index) * BLOCK;
    Path file =
        group.frozen[index] == BlockMap.HOLE
            ? layers.head(origin.key())
            : layers.path(target.family(), group.frozen[index]);
    try {
      return Holes.next(file, offset + BLOCK, offset, /* hole= */ true) == offset;
    } catch (IOException _) {
      // The block has left its map meanwhile.
      return true;
    }
  }

  /**
   * Lets the map of a relative name the new places; false if the relative is in no state for that.
   * Follows {@link #write}, on the relative's disk agent. The map of an object with unsynced
   * changes is stored by its next sync, which must end before the layer is closed.
   */
  public boolean trySwitch(StoredObject object) throws IOException, Outcome {
    BlockMap map = usableMap(object);
    if (map == null) {
      return false;
    }
    boolean withHead = isUntouched(object);
    RangeSet leftHead = new RangeSet();
    for (Group group : groups) {
      long[] from = (withHead ? group.all : group.frozen).clone();
      // Some filesystems show a hole as data. A relative without its checksum keeps the hole.
      for (int index : group.zeros.stream().toArray()) {
        if (!object.sums().isKnown(group.first + index)) {
          from[index] = BlockMap.HOLE;
        }
      }
      BitSet moved = map.move(group.first, from, target.number());
      if (!moved.isEmpty()) {
        store(object, map);
      }
      moved.stream()
          .filter(index -> group.frozen[index] == BlockMap.HOLE)
          .mapToObj(index -> new Run(0, group.first + index, group.first + index + 1).bytes())
          .forEach(leftHead::add);
    }
    if (leftHead.count() > 0) {
      freeInHead(object.backing().path(), leftHead.ranges());
    }
    return true;
  }

  /** The database needs no sync: a sweep does that before it frees the old places. */
  private void store(StoredObject object, BlockMap map) throws Outcome {
    if (object.isUnsynced()) {
      object.backing().unsynced().onChanged();
      return;
    }
    try {
      map.seal();
      layers.store(map);
    } catch (IOException e) {
      throw object.backing().stop(e);
    }
  }

  private void freeInHead(Path head, List<Range> ranges) throws IOException {
    layers.db().sync();
    // Settling takes the time of the last write from the head.
    FileTime modified = Files.getLastModifiedTime(head);
    layers.rules().free(head, ranges);
    Files.setLastModifiedTime(head, modified);
  }

  /** The objects whose maps may name the old places. */
  public List<ObjectKey> relatives() throws IOException {
    return layers.db().relatives(target.family());
  }
}
