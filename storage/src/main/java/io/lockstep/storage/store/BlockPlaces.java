package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Tells which blocks of an object need not be read: those that it shares with another, and its
 * holes. Each answer takes a limited amount of work, and says where it ends. Blocks that await a
 * vote (P37) always have to be read. Confined to the disk agent of the object.
 */
public final class BlockPlaces {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final long GROUP_BYTES = (long) BlockSums.GROUP_BLOCKS * BLOCK;
  private static final int LOOKS_MAX = 1024;
  private static final int SEEKS_MAX = 512;

  /** Each MiB of a hole costs a look at its checksums. */
  private static final long HOLE_BYTES_MAX = 4L << 30;

  /** The layers of an object's blocks, as they were at one moment. Immutable. */
  public static final class Frozen {
    /** Of an object that shares nothing. */
    public static final Frozen NONE = new Frozen(null, List.of(), List.of(), Long.MAX_VALUE);

    private final @Nullable Family family;
    private final List<Run> runs;
    private final List<Range> doubted;
    private final long end;

    private Frozen(@Nullable Family family, List<Run> runs, List<Range> doubted, long end) {
      this.family = family;
      this.runs = runs;
      this.doubted = doubted;
      this.end = end;
    }

    /** The blocks from here on were not looked at. */
    public long end() {
      return end;
    }

    /** The bytes that are certainly equal in both objects (I12). */
    public RangeSet sharedWith(Frozen other) {
      RangeSet shared = new RangeSet();
      boolean related = family != null && family.equals(other.family);
      for (int i = 0, k = 0; related && i < runs.size() && k < other.runs.size(); ) {
        Run own = runs.get(i);
        Run theirs = other.runs.get(k);
        if (own.layer() == theirs.layer()) {
          shared.add(own.bytes().narrowedTo(theirs.bytes().offset(), theirs.bytes().end()));
        }
        if (own.to() < theirs.to()) {
          i++;
        } else {
          k++;
        }
      }
      doubted.forEach(shared::remove);
      other.doubted.forEach(shared::remove);
      return shared;
    }
  }

  /**
   * @param blocks those that may have data; the others are holes
   * @param end the blocks from here on were not looked at
   */
  public record Filled(RangeSet blocks, long end) {}

  private final StoredObject object;
  private final long sizeBytes;

  /**
   * @param sizeBytes behind it, the object counts as a hole
   */
  public BlockPlaces(StoredObject object, long sizeBytes) throws Outcome {
    object.checkReadable();
    this.object = object;
    this.sizeBytes = sizeBytes;
  }

  /** Leaves out a last block that is not full: a longer relative may see more of it. */
  public Frozen frozen(Range range) throws Outcome {
    BlockMap map = object.backing().map();
    long from = range.offset() / BLOCK;
    long to = Math.min(range.end(), sizeBytes) / BLOCK;
    if (map == null || from >= to) {
      return Frozen.NONE;
    }
    try {
      List<Run> runs = map.runs(from, to, LOOKS_MAX);
      long reached = runs.getLast().to();
      return new Frozen(
          map.family(),
          runs.stream().filter(run -> run.layer() != map.head()).toList(),
          new UnverifiedBlocks(object).within(range).stream().map(Range::blocks).toList(),
          reached < to ? reached * BLOCK : Long.MAX_VALUE);
    } catch (IOException e) {
      throw failure(e);
    }
  }

  /**
   * @param ranges rising, and each begins at a block
   */
  public Filled filled(List<Range> ranges) throws Outcome {
    RangeSet blocks = new RangeSet();
    int seeks = 0;
    long holeBytes = 0;
    try {
      for (Range whole : ranges) {
        Range range = whole.narrowedTo(0, sizeBytes);
        new UnverifiedBlocks(object).within(range).forEach(doubted -> blocks.add(doubted.blocks()));
        for (long at = range.offset(); at < range.end(); seeks++) {
          if (seeks >= SEEKS_MAX || holeBytes >= HOLE_BYTES_MAX) {
            return new Filled(blocks, at);
          }
          Range data = nextData(new Range(at, range.end()));
          long holeEnd = Math.min(data.offset(), at + HOLE_BYTES_MAX);
          addLost(new Range(at, holeEnd), blocks);
          holeBytes += holeEnd - at;
          blocks.add(data);
          at = holeEnd < data.offset() ? holeEnd : data.end();
        }
      }
    } catch (IOException e) {
      throw failure(e);
    }
    return new Filled(blocks, Long.MAX_VALUE);
  }

  /** Whole blocks; empty, and at the end of the range, if there is no data. */
  private Range nextData(Range range) throws Outcome {
    long from = object.backing().seek(range.offset(), /* hole= */ false, range.end());
    if (from == Holes.NONE || from >= range.end()) {
      return new Range(range.end(), range.end());
    }
    long to = object.backing().seek(from, /* hole= */ true, range.end());
    return new Range(from, Math.max(from + 1, to)).blocks();
  }

  /** A hole with the checksum of other bytes is damage. The read of it finds that out. */
  private void addLost(Range hole, RangeSet blocks) throws IOException, Outcome {
    BlockSums sums = object.sums();
    for (long at = hole.offset(); at < hole.end(); ) {
      long end = Math.min(hole.end(), at - at % GROUP_BYTES + GROUP_BYTES);
      boolean sound = sums.groupHasOnly(at / BLOCK, HealSharedBlocks.SUM_OF_ZEROS);
      for (; !sound && at < end; at += BLOCK) {
        if (sums.isKnown(at / BLOCK) && sums.sum(at / BLOCK) != HealSharedBlocks.SUM_OF_ZEROS) {
          blocks.add(new Range(at, at + BLOCK));
        }
      }
      at = end;
    }
  }

  private Outcome failure(IOException e) {
    return e instanceof LostLayer layer
        ? object.backing().onLost(layer)
        : object.backing().failed(e);
  }
}
