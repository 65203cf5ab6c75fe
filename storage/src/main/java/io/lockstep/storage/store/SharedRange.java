package io.lockstep.storage.store;

import io.lockstep.core.Check;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.MapFormat.Header;
import io.lockstep.storage.rows.SharedRows;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A range of one object on its way into another one: where its blocks are, and their checksums. No
 * byte is read. The blocks stay on the disk until the shared range is closed, whatever happens to
 * the donor.
 *
 * <p>A shared range of a whole object carries neither map nor checksums, but shares their rows
 * ({@link SharedRows}).
 *
 * <p>A recipient in the same replica joins the donor's family. A recipient in another replica
 * founds a family there, with hard links to the layers. So either replica stays whole without the
 * other.
 *
 * <p>Confined to the disk agent of the donor, then to that of the recipient.
 */
public final class SharedRange implements AutoCloseable {
  /** A checksum, and at worst a run of the map. */
  private static final int ROW_BYTES_PER_BLOCK = 16;

  private record Whole(Header header, SharedRows.Donated rows) {}

  private final Layers layers;
  private final Family family;
  private final long sizeBytes;
  private final long from;
  private final int[] sums;
  private final BitSet known = new BitSet();
  private final List<Run> shared = new ArrayList<>();
  private final List<Range> rest = new ArrayList<>();

  /** Null if only a range is donated. */
  private @Nullable Whole whole;

  /** The recipient's family, if that is in another replica. */
  private @Nullable Family linked;

  private SharedRange(Layers layers, Family family, long sizeBytes, long from, long to) {
    this.layers = layers;
    this.family = family;
    this.sizeBytes = sizeBytes;
    this.from = from;
    this.sums = new int[Math.toIntExact(to - from)];
    layers.sharedRanges().begin(family);
  }

  /**
   * Donates the blocks of a range, and freezes the donor's head if it has many of them. No sync of
   * the donor may be under way.
   *
   * @param range begins at a block
   * @return null if the bytes must be copied: they are few, not durable, or not to be trusted
   */
  public static @Nullable SharedRange tryOpen(Layers layers, StoredObject donor, Range range)
      throws IOException, Outcome {
    donor.refresh();
    long size = donor.sizeBytes();
    long from = range.offset() / Limits.BLOCK_BYTES;
    long to = BlockSums.blocks(Math.min(size, range.end()));
    if (!isSound(donor) || from >= to || !isWorthIt(layers, size)) {
      return null;
    }
    BlockMap map = donor.backing().mapOrNew(layers.newNumber());
    SharedRange sharedRange = new SharedRange(layers, map.family(), size, from, to);
    try {
      if (donor.backing().map() == null
          || sharedRange.blocksInHead(map) > layers.rules().copiedBlocksMax()) {
        donor.backing().freeze(map);
      }
      sharedRange.fill(donor, map);
      return sharedRange;
    } catch (IOException | Outcome e) {
      sharedRange.close();
      throw e;
    }
  }

  /**
   * Donates all of a large object, in a time that hardly depends on its size. No sync of the donor
   * may be under way, and no open batch may have its checksums.
   *
   * @return null if the object is small, not durable, or not to be trusted
   */
  public static @Nullable SharedRange tryOpenWhole(Layers layers, StoredObject donor)
      throws IOException, Outcome {
    donor.refresh();
    long size = donor.sizeBytes();
    if (!isSound(donor) || !isWorthIt(layers, size) || !layers.rules().sharesRows(size)) {
      return null;
    }
    BlockMap map = donor.backing().mapOrNew(layers.newNumber());
    map.checkHeader();
    SharedRange sharedRange = new SharedRange(layers, map.family(), size, 0, 0);
    try (DbBatch batch = layers.db().batch()) {
      if (layers.rules().storesSumsBeforeDonating()) {
        donor.flushSums(batch);
      }
      layers.db().commit(batch);
      donor.backing().freeze(map);
      sharedRange.whole =
          new Whole(map.header(), layers.db().sharedRows().donate(donor.key(), layers.rules()));
      return sharedRange;
    } catch (IOException | Outcome e) {
      sharedRange.close();
      throw e;
    }
  }

  public boolean isWhole() {
    return whole != null;
  }

  private static boolean isSound(StoredObject donor) {
    return isAtRest(donor) && !donor.marks().healing() && !donor.isDamaged();
  }

  /** Whether an object of this size is better shared than copied. */
  public static boolean isWorthIt(Layers layers, long sizeBytes) {
    return BlockSums.blocks(sizeBytes) > layers.rules().copiedBlocksMax();
  }

  private static boolean isAtRest(StoredObject object) {
    return object.failure() == null
        && !object.marks().tombstone()
        && !object.isUnsynced()
        && !object.hasAdmitted();
  }

  private long blocksInHead(BlockMap map) throws IOException {
    return map.runs(from, from + sums.length).stream()
        .filter(run -> run.layer() == map.head())
        .mapToLong(run -> run.to() - run.from())
        .sum();
  }

  private void fill(StoredObject donor, BlockMap map) throws IOException, Outcome {
    for (Run run : map.runs(from, from + sums.length)) {
      if (run.layer() == map.head()) {
        rest.add(new Range(run.bytes().offset(), Math.min(sizeBytes, run.bytes().end())));
      } else {
        shared.add(run);
      }
    }
    for (int i = 0; i < sums.length; i++) {
      known.set(i, donor.sums().isKnown(from + i));
      sums[i] = donor.sums().sum(from + i);
    }
  }

  /** About how much space the recipient's checksums and map need in the database. */
  public long rowBytes() {
    return whole != null ? whole.rows().sizeBytes() : (long) ROW_BYTES_PER_BLOCK * sums.length;
  }

  /** The parts of the range that are in the donor's head. The caller must copy them. */
  public List<Range> rest() {
    return List.copyOf(rest);
  }

  /**
   * Puts the blocks into an object that is marked as being repaired; durable on return. No sync of
   * the recipient may be under way, and no open batch may have its checksums.
   *
   * @return false if nothing was done, because the recipient has another size, another family, or
   *     changes that are not durable, or because the disk makes no link
   */
  public boolean tryGiveTo(StoredObject recipient) throws IOException, Outcome {
    BlockMap map = recipient.backing().map();
    boolean foreign = recipient.key().set() != family.set();
    boolean fits = recipient.sizeBytes() == sizeBytes && recipient.marks().healing();
    boolean mapFits =
        map == null
            || ((foreign || map.family().equals(family)) && map.header().sizeBytes() == sizeBytes);
    boolean rowsFit =
        whole == null || layers.db().sharedRows().mayReuse(recipient.key(), whole.rows());
    if (!fits || !mapFits || !rowsFit || !isAtRest(recipient)) {
      return false;
    }
    if (map == null) {
      map = recipient.backing().mapOrNew(foreign ? layers.newNumber() : family.id());
    }
    if (foreign && !tryPrepareLinks(map.family())) {
      return false;
    }
    recipient.backing().setMap(map);
    try {
      if (foreign && !tryLinkTo(map)) {
        return false;
      }
      for (Run run : shared) {
        map.put(run);
      }
      layers.commit(map);
      if (whole != null) {
        giveRows(recipient, map);
      }
    } catch (IOException e) {
      // The map in memory may name blocks that nothing protects after this shared range.
      throw recipient.backing().stop(e);
    }
    for (Run run : shared) {
      copySums(run, recipient.sums());
    }
    List<Range> given =
        whole != null ? List.of(new Range(0, sizeBytes)) : shared.stream().map(Run::bytes).toList();
    layers.rules().free(recipient.backing().path(), given);
    return true;
  }

  private void giveRows(StoredObject recipient, BlockMap map) throws IOException {
    try (DbBatch batch = layers.db().batch()) {
      recipient.sums().distrust();
      recipient.flushSums(batch);
      map.takeBase(whole.header(), batch);
      layers.db().sharedRows().reuse(recipient.key(), whole.rows(), batch.rows());
      batch.requireSync();
      layers.db().commit(batch);
    }
  }

  /** The directory comes before the map: a {@link ReplicaWalk} finds maps only through it. */
  private boolean tryPrepareLinks(Family target) {
    Check.that(linked == null, "a loan of family %s is given twice", family);
    linked = target;
    layers.sharedRanges().begin(linked);
    return layers.tryEnsureDirectory(linked);
  }

  private boolean tryLinkTo(BlockMap map) throws IOException {
    // The next run would put links into quarantine if their family had no object.
    layers.commit(map);
    Set<Long> frozen = new TreeSet<>();
    shared.forEach(run -> frozen.add(run.layer()));
    frozen.remove(BlockMap.HOLE);
    if (whole != null) {
      // Finding the layers that the map names would read all of it. A sweep deletes the other
      // links.
      frozen.addAll(ReplicaDirectory.numbers(layers.directory(family)));
    }
    return layers.tryLink(family, linked, frozen);
  }

  private void copySums(Run run, BlockSums target) throws IOException, Outcome {
    for (long block = run.from(); block < run.to(); block++) {
      int index = (int) (block - from);
      if (known.get(index)) {
        target.put(block, sums[index]);
      } else if (target.isKnown(block)) {
        target.forget(block);
      }
    }
  }

  @Override
  public void close() {
    if (whole != null) {
      layers.db().sharedRows().endSharedRange(whole.rows());
    }
    layers.sharedRanges().end(family);
    layers.onReleased(family);
    if (linked != null) {
      layers.sharedRanges().end(linked);
      layers.onReleased(linked);
    }
  }
}
