package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalInt;
import java.util.stream.IntStream;

/**
 * The blocks of one object whose checksums a restart or a repair has voided. Nothing shows whether
 * the disk has damaged them, until the members have voted on them (P37). Confined to the disk agent
 * of the object.
 */
public final class UnverifiedBlocks {
  private final StoredObject object;

  public UnverifiedBlocks(StoredObject object) {
    this.object = object;
  }

  /**
   * The doubted parts of a range of whole blocks. They lie in marked regions, so a vote may change
   * them (I13).
   */
  public List<Range> within(Range range) {
    List<Range> doubted = object.sums().doubted().within(range.narrowedTo(0, object.sizeBytes()));
    if (doubted.isEmpty()) {
      return doubted;
    }
    RangeSet marked = RangeSet.of(object.marks().regions().unsettled().ranges());
    return doubted.stream().flatMap(part -> marked.within(part).stream()).toList();
  }

  public static int sumOf(ByteBuffer block) {
    return BlockChecks.paddedSum(block.duplicate());
  }

  /**
   * Gives the doubted blocks of a range these checksums, by offset, unless they have newer ones.
   */
  public void learn(Range range, NavigableMap<Long, Integer> sums) throws IOException, Outcome {
    for (Range part : within(range)) {
      for (Map.Entry<Long, Integer> each :
          sums.subMap(part.blocks().offset(), part.end()).entrySet()) {
        long block = each.getKey() / Limits.BLOCK_BYTES;
        if (!object.sums().isKnown(block)) {
          object.sums().put(block, each.getValue());
        }
      }
    }
  }

  public void resolve(Range range) {
    object.sums().doubted().remove(range);
  }

  /**
   * Stops an object that cannot follow a vote. It counts as lost (I14), so settling copies from
   * another member.
   */
  public Outcome abandon(String reason) {
    return object.backing().stop(new IOException(reason));
  }

  /**
   * How many bytes of a block match its stored checksum, which may be older than the data: all,
   * none, or those that the object had before it grew.
   */
  public int provenBytes(long offset, ByteBuffer block) throws IOException, Outcome {
    OptionalInt stored = object.sums().stored(offset / Limits.BLOCK_BYTES);
    int settled =
        (int)
            new Range(offset, offset + block.limit()).narrowedTo(0, object.marks().size()).length();
    return IntStream.of(block.limit(), settled)
        .filter(
            length -> stored.equals(OptionalInt.of(BlockChecks.paddedSum(block.slice(0, length)))))
        .findFirst()
        .orElse(0);
  }
}
