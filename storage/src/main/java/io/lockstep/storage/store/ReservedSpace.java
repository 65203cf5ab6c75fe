package io.lockstep.storage.store;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.DbKeys;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The blocks of an object that fallocate(2) has reserved, written or not. They count as occupied,
 * and are preallocated in the head. A freeze leaves the preallocated blocks in the frozen layer;
 * they still count.
 *
 * <p>No byte of the object depends on this record, so one that cannot be read counts as empty. It
 * is durable with the next sync of the object.
 *
 * <pre>
 * u8 version: 1     the regions, as in MarksFormat
 * </pre>
 *
 * <p>Confined to the disk agent of the object.
 */
public final class ReservedSpace {
  private static final Logger LOG = LoggerFactory.getLogger(ReservedSpace.class);
  private static final byte VERSION = 1;

  /** Beyond this, the smallest ranges are given up. */
  private static final int RANGES_MAX = 4096;

  /** What clients have changed at an epoch at which this member heals. */
  private record Meanwhile(long epoch, RangeSet changed) {}

  private final ObjectKey key;
  private final ObjectBacking backing;
  private final Layers layers;
  private @Nullable RangeSet loaded;
  private @Nullable Meanwhile meanwhile;
  private boolean unsynced;
  private boolean guessedByMount;

  ReservedSpace(ObjectKey key, ObjectBacking backing, Layers layers) {
    this.key = key;
    this.backing = backing;
    this.layers = layers;
  }

  public Regions regions() {
    return Regions.of(blocks().ranges());
  }

  boolean overlaps(Range range) {
    return blocks().bytesWithin(range) > 0;
  }

  OccupiedBlocks occupied() {
    return new OccupiedBlocks(backing, layers, blocks());
  }

  /** See {@link OccupiedBlocks#ofFile}. */
  public static OccupiedBlocks.Total occupied(Layers layers, ObjectKey key, Path file, long size)
      throws IOException {
    return OccupiedBlocks.ofFile(layers, key, file, size, load(layers.db(), key));
  }

  /** Whether these ranges can be written without more space. */
  public boolean needsNoSpace(List<Range> ranges, DiskSpace space) {
    try {
      return occupied().missingInHead(ranges) == 0
          && !(space.copiesOnWrite() && occupied().hasDataInHead(ranges));
    } catch (IOException _) {
      return false;
    }
  }

  /** Whether these ranges are reserved, and have blocks on the disk. */
  public boolean holds(List<Range> ranges) {
    try {
      return ranges.stream().allMatch(range -> blocks().gaps(range).isEmpty())
          && occupied().missingInHead(ranges) == 0;
    } catch (IOException _) {
      return false;
    }
  }

  /** See {@link OccupiedBlocks#within}. Without an answer, the mount has to guess. */
  public OptionalLong countForMount(List<Range> ranges, boolean quickly) {
    OptionalLong bytes = occupied().within(ranges, quickly);
    guessedByMount |= bytes.isEmpty();
    return bytes;
  }

  /** Whether a mount's count of the occupied blocks needs the total to become right. */
  public boolean isGuessedByMount() {
    return guessedByMount;
  }

  /** How much space {@link #tryPreallocate} would take. */
  public long bytesNeeded(Range range) {
    try {
      return occupied().missingInHead(occupied().unshared(range));
    } catch (IOException _) {
      return range.length();
    }
  }

  public void reserve(Range range) throws Outcome {
    if (!tryPreallocate(range)) {
      throw new Outcome(ErrorCode.NO_SPACE, "the disk of this member is full");
    }
    if (!blocks().gaps(range).isEmpty()) {
      blocks().add(range);
      store();
    }
  }

  /**
   * Takes the blocks from the disk, but not for data that is shared with a snapshot. False if the
   * disk is full.
   */
  public boolean tryPreallocate(Range range) throws Outcome {
    backing.writeOut();
    try {
      backing.bytes();
      backing.unsynced().onChanged();
      return Holes.tryPreallocate(backing.path(), occupied().unshared(range));
    } catch (IOException e) {
      throw backing.failed(e);
    }
  }

  /** The blocks were punched or cut off. */
  public void release(Range range) throws Outcome {
    if (blocks().bytesWithin(range) > 0) {
      boolean tail = range.end() == Long.MAX_VALUE;
      blocks().remove(range);
      store();
      if (tail) {
        freeTail();
      }
    }
  }

  /** A truncation to the same size frees the blocks behind the end. */
  private void freeTail() throws Outcome {
    try {
      ObjectBytes open = backing.bytes();
      open.truncate(open.size());
    } catch (IOException e) {
      throw backing.failed(e);
    }
  }

  /** Whether reserved blocks before this offset are not written yet. */
  boolean hasUnwritten(long end) throws IOException {
    if (backing.inline() != null) {
      return false;
    }
    for (Range range : blocks().within(new Range(0, end))) {
      if (Holes.next(backing.path(), range.end(), range.offset(), /* hole= */ true) < range.end()) {
        return true;
      }
    }
    return false;
  }

  /**
   * A client reserves or releases blocks while this member heals. The source's state may be older
   * (P10).
   */
  public void onChangedDuringHeal(long epoch, Range range) {
    if (meanwhile == null || meanwhile.epoch != epoch || meanwhile.changed.count() > RANGES_MAX) {
      meanwhile = new Meanwhile(epoch, new RangeSet());
    }
    meanwhile.changed.add(range);
  }

  /** Takes over the record of a repair's source. The caller preallocates its blocks. */
  public void adopt(Regions source, long epoch) throws Outcome {
    RangeSet next = RangeSet.of(source.ranges());
    if (meanwhile != null && meanwhile.epoch == epoch) {
      for (Range changed : meanwhile.changed.ranges()) {
        next.remove(changed);
        blocks().within(changed).forEach(next::add);
      }
    }
    if (!next.ranges().equals(blocks().ranges())) {
      release(new Range(Convert.wholeBlocks(backing.size()), Long.MAX_VALUE));
      loaded = next;
      store();
    }
  }

  /** Returns true if the batch must be committed before a sync of the object ends. */
  boolean maybeSync(DbBatch batch) {
    if (!unsynced) {
      return false;
    }
    unsynced = false;
    batch.requireSync();
    return true;
  }

  private RangeSet blocks() {
    if (loaded == null) {
      loaded = load(layers.db(), key);
    }
    return loaded;
  }

  private static RangeSet load(ReplicaDb db, ObjectKey key) {
    try {
      byte[] row = db.reserved(key);
      if (row != null && row.length > 0 && row[0] == VERSION) {
        return RangeSet.of(Regions.decode(ByteBuffer.wrap(row, 1, row.length - 1)).ranges());
      }
    } catch (IOException | Outcome e) {
      LOG.warn("object {} has lost what fallocate has reserved: {}", key, e.getMessage());
    }
    return new RangeSet();
  }

  private void store() throws Outcome {
    while (blocks().count() > RANGES_MAX) {
      blocks().remove(Collections.min(blocks().ranges(), Comparator.comparingLong(Range::length)));
    }
    backing.unsynced().onChanged();
    unsynced = true;
    try (DbBatch batch = layers.db().batch()) {
      byte[] regions = regions().encode();
      byte[] row = new byte[1 + regions.length];
      ByteBuffer.wrap(row).put(VERSION).put(regions);
      batch.rows().put(DbKeys.ofObject(DbKeys.RESERVED, key), Checksummed.seal(row));
      layers.db().commit(batch);
    } catch (IOException e) {
      throw backing.failed(e);
    }
  }
}
