package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Single blocks on their way into a relative that is being healed. The rules of a {@link Loan}
 * apply (I12), but the objects may differ in size, and no checksums come along: heal compares the
 * blocks with its source afterwards.
 *
 * <p>Confined to the disk agent of the lender, then to that of the borrower.
 */
public final class HealLoan implements AutoCloseable {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  private final Layers layers;
  private final Family family;
  private final List<Run> lent = new ArrayList<>();

  private HealLoan(Layers layers, Family family) {
    this.layers = layers;
    this.family = family;
    layers.loans().begin(family);
  }

  /**
   * Lends those of the blocks that the lender has. Returns null if it cannot be used.
   *
   * @param blocks bit 0 is block {@code from}
   * @param atRest whether all changes of the lender are durable, and none is under way. If not, the
   *     blocks of its head are left out
   */
  public static @Nullable HealLoan tryOpen(
      Layers layers,
      StoredObject lender,
      ObjectKey borrower,
      long from,
      BitSet blocks,
      boolean atRest)
      throws IOException, Outcome {
    if (lender.isLost() || lender.isDamaged() || lender.marks().tombstone() || !lender.exists()) {
      return null;
    }
    Family joined = familyOf(layers, borrower);
    BlockMap map = lender.backing().mapOrNew(joined == null ? layers.newNumber() : joined.id());
    HealLoan loan = new HealLoan(layers, map.family());
    try {
      // Only now is the family safe from the sweep that follows the loss of its last object.
      if (joined == null || map.family().equals(familyOf(layers, borrower))) {
        List<Run> runs = runs(map, from, lender.sizeBytes() / BLOCK, blocks);
        if (atRest && runs.stream().anyMatch(run -> run.layer() == map.head())) {
          lender.backing().freeze(map);
        }
        runs.stream().filter(run -> map.isFrozen(run.layer())).forEach(loan.lent::add);
      }
      return loan;
    } catch (IOException | Outcome e) {
      loan.close();
      throw e;
    }
  }

  private static @Nullable Family familyOf(Layers layers, ObjectKey key) throws IOException {
    BlockMap map = BlockMap.load(layers.db(), key);
    return map == null ? null : map.family();
  }

  private static List<Run> runs(BlockMap map, long from, long end, BitSet blocks)
      throws IOException {
    List<Run> runs = new ArrayList<>();
    for (int at = blocks.nextSetBit(0); at >= 0; at = blocks.nextSetBit(blocks.nextClearBit(at))) {
      runs.addAll(map.runs(from + at, Math.min(end, from + blocks.nextClearBit(at))));
    }
    return runs;
  }

  /**
   * Puts the blocks into an object that is at rest and marked as being repaired; durable on return.
   *
   * @param writable the parts of a range that may be replaced
   */
  public void giveTo(StoredObject borrower, Function<Range, List<Range>> writable)
      throws IOException, Outcome {
    long size = borrower.sizeBytes();
    List<Run> given = new ArrayList<>();
    for (Run run : lent) {
      for (Range part : writable.apply(run.bytes())) {
        given.add(
            new Run(
                run.layer(), BlockSums.blocks(part.offset()), Math.min(size, part.end()) / BLOCK));
      }
    }
    given.removeIf(run -> run.from() >= run.to());
    BlockMap map = borrower.backing().mapOrNew(family.id());
    if (given.isEmpty() || !map.family().equals(family) || map.header().sizeBytes() != size) {
      return;
    }
    for (Run run : given) {
      for (long block = run.from(); block < run.to(); block++) {
        if (borrower.sums().isKnown(block)) {
          borrower.sums().forget(block);
        }
      }
    }
    borrower.backing().setMap(map);
    try {
      for (Run run : given) {
        map.put(run);
      }
      layers.commit(map);
    } catch (IOException e) {
      // The map in memory may name blocks that nothing protects after this loan.
      throw borrower.backing().stop(e);
    }
    layers.rules().free(borrower.backing().path(), given.stream().map(Run::bytes).toList());
  }

  @Override
  public void close() {
    layers.loans().end(family);
    layers.onReleased(family);
  }
}
