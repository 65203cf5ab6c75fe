package io.lockstep.storage.heal;

import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.MarkedRegions;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.RepairTable;
import java.util.List;

/**
 * Decides what heal may change in an object that clients write meanwhile (P10). The protected
 * methods are the single decisions that tests change one at a time. Immutable.
 */
public class HealRules {
  public static final HealRules DEFAULT = new HealRules();

  protected HealRules() {}

  /** The decisions about one copy. */
  public RepairTable table() {
    return RepairTable.PRODUCTION;
  }

  /** The parts of a range from the source that may overwrite the local bytes. */
  public final List<Range> writable(TakenRanges taken, long from, long to) {
    return yieldsToClients() ? taken.gaps(from, to) : List.of(new Range(from, to));
  }

  /**
   * The size that the local object gets. If a client truncated the object, its size stays. Bytes
   * that clients wrote beyond the source's end are kept: the source will have them too.
   */
  public final long targetSize(TakenRanges taken, long localSize, long sourceSize) {
    if (!yieldsToClients()) {
      return sourceSize;
    }
    return taken.isTruncated() ? localSize : Math.max(sourceSize, taken.sizeMin());
  }

  /**
   * Whether heal may overwrite what clients wrote here, because the source knows a newer token:
   * their lease has ended. Either the source has all of their writes (a clean end, or settling), or
   * they were fenced everywhere but here, and their late writes must be removed.
   */
  public final boolean isSuperseded(TakenRanges taken, Token newestAtSource) {
    return taken.isTouched() && taken.token().isOlderThan(newestAtSource);
  }

  /**
   * P9: whether heal compares every object, not only the marked ones. Marks name what a member has
   * missed since it was in step, so they say nothing about one that never was.
   *
   * @param whole whether the replica was ever in step
   */
  public boolean comparesAll(boolean whole) {
    return !whole;
  }

  /**
   * I13: the bytes that a repair compares.
   *
   * @param inStep whether this member has missed nothing but the writes of an unclean end
   */
  public Regions scope(MarkedRegions own, SourceState source, boolean inStep) {
    Regions unsettled = own.unsettled().union(source.unsettled());
    return inStep ? unsettled : unsettled.union(own.missed()).union(source.missed());
  }

  /** I14: whether a source checks the blocks that a repair only compares. */
  public boolean verifiesSource() {
    return true;
  }

  /** I14: whether a bad block is also looked for in copies that are not whole or not in step. */
  public boolean takesBlocksFromAnyCopy() {
    return true;
  }

  /** I14: whether the record that a copy no longer lacks synced bytes is durable at once. */
  public boolean syncsEndOfFetch() {
    return true;
  }

  /**
   * P2: whether a sync or shared range leaves pending marks about copies that may lack synced
   * bytes.
   */
  public boolean notesMissedSyncs() {
    return true;
  }

  /** I14: whether a post-op learns that a member in step has no copy to sync. */
  public boolean tellsOfSkippedSyncs() {
    return true;
  }

  /** I14: whether a member in step refuses changes of an object that it misses. */
  public boolean refusesChangesOfMissing() {
    return true;
  }

  /** Whether a healed object shares blocks with its relatives, as it does at the source. */
  public boolean reusesFromRelatives() {
    return true;
  }

  /** P1: whether the source of a settling gets back the checksums that a restart has voided. */
  public boolean restoresSumsOfSource() {
    return true;
  }

  /** Whether a repair goes on where the last try stopped. */
  public boolean keepsPosition() {
    return true;
  }

  /** P10: whether heal leaves alone what clients wrote. */
  protected boolean yieldsToClients() {
    return true;
  }
}
