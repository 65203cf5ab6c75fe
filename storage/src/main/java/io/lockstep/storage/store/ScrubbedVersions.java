package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/**
 * The objects that a scrub has just read in full, and found sound. It need not read a block again
 * that one of them has in the same layer, with the same checksum. Immutable.
 *
 * @param from all objects from this inode up to the present one are such older versions
 */
public record ScrubbedVersions(long from) {
  public static final ScrubbedVersions NONE = new ScrubbedVersions(Long.MAX_VALUE);

  /**
   * The parts of a step that are left to read. Runs on the disk agent of the object.
   *
   * @param step begins and ends with a block
   */
  public List<Range> unread(StoredObject object, Range step) {
    BlockMap map = object.backing().map();
    if (map == null || from >= object.key().inode()) {
      return List.of(step);
    }
    try {
      RangeSet read = new RangeSet();
      for (ObjectKey olderVersion : likely(object.db(), object.key(), map.family())) {
        addShared(object, olderVersion, step, read);
      }
      return read.gaps(step);
    } catch (IOException | Outcome _) {
      // The read finds out whether the damaged row is one of this object.
      return List.of(step);
    }
  }

  /** A version shares a block with the one before it, or else with the live file, or with none. */
  private List<ObjectKey> likely(ReplicaDb db, ObjectKey key, Family family) throws IOException {
    List<ObjectKey> olderVersions =
        db.relatives(family).stream()
            .filter(each -> each.inode() >= from && each.inode() < key.inode())
            .toList();
    return olderVersions.isEmpty()
        ? olderVersions
        : Stream.of(olderVersions.getFirst(), olderVersions.getLast()).distinct().toList();
  }

  private static void addShared(
      StoredObject object, ObjectKey olderVersion, Range step, RangeSet read)
      throws IOException, Outcome {
    BlockMap map = BlockMap.load(object.db(), olderVersion);
    if (map == null) {
      return;
    }
    // The older version may end inside a block, and has then not read all of it.
    long end = Math.min(step.end(), map.header().sizeBytes()) / Limits.BLOCK_BYTES;
    long first = step.offset() / Limits.BLOCK_BYTES;
    long[] theirs = layersOf(map, first, end);
    long[] own = layersOf(object.backing().map(), first, end);
    BlockSums sums = new BlockSums(object.db(), olderVersion, _ -> {});
    for (int i = 0; i < own.length; i++) {
      long block = first + i;
      if (map.isFrozen(theirs[i]) && theirs[i] == own[i] && agree(sums, object.sums(), block)) {
        read.add(new Run(own[i], block, block + 1).bytes());
      }
    }
  }

  private static long[] layersOf(BlockMap map, long first, long end) throws IOException {
    long[] layers = new long[(int) Math.max(0, end - first)];
    for (Run run : map.runs(first, end)) {
      run.fill(layers, first);
    }
    return layers;
  }

  private static boolean agree(BlockSums one, BlockSums other, long block)
      throws IOException, Outcome {
    return one.isKnown(block) && other.isKnown(block) && one.sum(block) == other.sum(block);
  }
}
