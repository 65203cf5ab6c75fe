package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Single blocks on their way into a relative that is being healed. The rules of a {@link
 * SharedRange} apply (I12), but the objects may differ in size. Checksums come along only for the
 * blocks that no mark of the donor covers. Heal has to compare all others with its source (P40).
 *
 * <p>Confined to the disk agent of the donor, then to that of the recipient.
 */
public final class HealSharedBlocks implements AutoCloseable {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  /** A block without a checksum is usually a hole. */
  static final int SUM_OF_ZEROS = BlockChecks.paddedSum(ByteBuffer.allocate(0));

  private final Layers layers;
  private final Family family;
  private final long from;
  private final List<Run> donated = new ArrayList<>();
  private final BitSet unmarked = new BitSet();
  private final BitSet givenUnmarked = new BitSet();
  private final BitSet known = new BitSet();
  private final int[] sums;

  /** The recipient's family, if that is in another replica. */
  private @Nullable Family linked;

  private HealSharedBlocks(Layers layers, Family family, long from, int blocks) {
    this.layers = layers;
    this.family = family;
    this.from = from;
    this.sums = new int[blocks];
    layers.sharedRanges().begin(family);
  }

  /**
   * Donates those of the blocks that the donor has. Returns null if it cannot be used.
   *
   * @param blocks bit 0 is block {@code from}
   * @param atRest whether all changes of the donor are durable, and none is under way. If not, the
   *     blocks of its head are left out
   */
  public static @Nullable HealSharedBlocks tryOpen(
      Layers layers,
      StoredObject donor,
      ObjectKey recipient,
      long from,
      BitSet blocks,
      boolean atRest)
      throws IOException, Outcome {
    if (donor.isLost() || donor.isDamaged() || donor.marks().tombstone() || !donor.exists()) {
      return null;
    }
    Family joined = recipient.set() == donor.key().set() ? familyOf(layers, recipient) : null;
    BlockMap map = donor.backing().mapOrNew(joined == null ? layers.newNumber() : joined.id());
    HealSharedBlocks sharedRange =
        new HealSharedBlocks(layers, map.family(), from, blocks.length());
    try {
      // Only now is the family safe from the sweep that follows the loss of its last object.
      if (joined == null || map.family().equals(familyOf(layers, recipient))) {
        List<Run> runs = runs(map, from, donor.sizeBytes() / BLOCK, blocks);
        if (atRest && runs.stream().anyMatch(run -> run.layer() == map.head())) {
          donor.backing().freeze(map);
        }
        runs.stream().filter(run -> map.isFrozen(run.layer())).forEach(sharedRange.donated::add);
        sharedRange.noteUnmarked(donor);
      }
      return sharedRange;
    } catch (IOException | Outcome e) {
      sharedRange.close();
      throw e;
    }
  }

  private void noteUnmarked(StoredObject donor) throws IOException, Outcome {
    if (donor.marks().healing() || !hasAllLayers()) {
      return;
    }
    donated.forEach(run -> unmarked.set(index(run.from()), index(run.to())));
    clear(unmarked, from, donor.marks().regions().unsettled());
    for (int i = unmarked.nextSetBit(0); i >= 0; i = unmarked.nextSetBit(i + 1)) {
      known.set(i, donor.sums().isKnown(from + i));
      sums[i] = donor.sums().sum(from + i);
    }
  }

  /** No comparison will notice a layer that is gone or cut. */
  private boolean hasAllLayers() throws IOException {
    Map<Long, Long> ends = new HashMap<>();
    donated.forEach(run -> ends.merge(run.layer(), run.bytes().end(), Math::max));
    for (Map.Entry<Long, Long> end : ends.entrySet()) {
      Path file = layers.path(family, end.getKey());
      if (!Files.exists(file) || Files.size(file) <= end.getValue() - BLOCK) {
        return false;
      }
    }
    return true;
  }

  /** Clears the blocks that these regions touch. Bit 0 is block {@code from}. */
  public static void clear(BitSet blocks, long from, Regions regions) {
    Regions all = Regions.of(from * BLOCK, (from + blocks.length()) * BLOCK);
    for (Range range : regions.narrowedTo(all).ranges()) {
      blocks.clear(
          (int) (range.offset() / BLOCK - from), (int) (BlockSums.blocks(range.end()) - from));
    }
  }

  private int index(long block) {
    return (int) (block - from);
  }

  /** The checksum of one of {@link #givenUnmarked()}; that of zeros if it has none. */
  public int sumOf(int index) {
    return known.get(index) ? sums[index] : SUM_OF_ZEROS;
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
  public void giveTo(StoredObject recipient, Function<Range, List<Range>> writable)
      throws IOException, Outcome {
    long size = recipient.sizeBytes();
    List<Run> given = new ArrayList<>();
    for (Run run : donated) {
      for (Range part : writable.apply(run.bytes())) {
        given.add(
            new Run(
                run.layer(), BlockSums.blocks(part.offset()), Math.min(size, part.end()) / BLOCK));
      }
    }
    given.removeIf(run -> run.from() >= run.to());
    boolean foreign = recipient.key().set() != family.set();
    BlockMap map = recipient.backing().mapOrNew(foreign ? layers.newNumber() : family.id());
    if (given.isEmpty()
        || map.header().sizeBytes() != size
        || !(foreign ? tryPrepareLinks(map.family()) : map.family().equals(family))) {
      return;
    }
    BitSet taken = new BitSet();
    given.forEach(run -> taken.set(index(run.from()), index(run.to())));
    for (int i = taken.nextSetBit(0); i >= 0; i = taken.nextSetBit(i + 1)) {
      if (recipient.sums().isKnown(from + i)) {
        recipient.sums().forget(from + i);
      }
    }
    recipient.backing().setMap(map);
    try {
      if (foreign && !tryLink(map, given)) {
        return;
      }
      for (Run run : given) {
        map.put(run);
      }
      layers.commit(map);
    } catch (IOException e) {
      // The map in memory may name blocks that nothing protects after this shared range.
      throw recipient.backing().stop(e);
    }
    layers.rules().free(recipient.backing().path(), given.stream().map(Run::bytes).toList());
    taken.and(unmarked);
    for (int i = taken.nextSetBit(0); i >= 0; i = taken.nextSetBit(i + 1)) {
      if (known.get(i)) {
        recipient.sums().put(from + i, sums[i]);
      }
    }
    givenUnmarked.or(taken);
  }

  /** The blocks that were given, and that no mark of the donor covers. Bit 0 is {@code from}. */
  public BitSet givenUnmarked() {
    return (BitSet) givenUnmarked.clone();
  }

  /** The directory comes before the map: a {@link ReplicaWalk} finds maps only through it. */
  private boolean tryPrepareLinks(Family target) {
    RareBranch.HEAL_REUSES_FROM_OTHER_SET.reach();
    linked = target;
    layers.sharedRanges().begin(target);
    return layers.tryEnsureDirectory(target);
  }

  private boolean tryLink(BlockMap map, List<Run> runs) throws IOException {
    // The next run would put links into quarantine if their family had no object.
    layers.commit(map);
    Set<Long> frozen = runs.stream().map(Run::layer).collect(Collectors.toCollection(TreeSet::new));
    return layers.tryLink(family, map.family(), frozen);
  }

  @Override
  public void close() {
    layers.sharedRanges().end(family);
    layers.onReleased(family);
    if (linked != null) {
      layers.sharedRanges().end(linked);
      layers.onReleased(linked);
    }
  }
}
