package io.lockstep.storage.heal;

import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.MarkedRegions;
import io.lockstep.storage.marks.Regions;
import java.util.List;

/**
 * Decides what heal may change in an object that clients write meanwhile (P10). The protected
 * methods are the single decisions that tests change one at a time. Immutable.
 */
public class HealRules {
  public static final HealRules DEFAULT = new HealRules();

  protected HealRules() {}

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

  /** I14: whether a copy that has missed no write stays as it is if all sources miss the object. */
  public boolean keepsLastCopy() {
    return true;
  }

  /** I14: whether a copy that has missed nothing is spared if only its sources fail. */
  public boolean waitsForBadSources() {
    return true;
  }

  /** I14: whether unsynced writes count as doubtful if a source cannot sync them. */
  public boolean needsSyncedSources() {
    return true;
  }

  /** I14: whether a client's request empties an unusable copy only if a source has the object. */
  public boolean asksBeforeEmptying() {
    return true;
  }

  /** I14: whether a copy keeps its bytes after a failed write or sync. */
  public boolean repairsInPlace() {
    return true;
  }

  /** I14: whether settling keeps a lost copy only after a reopening. */
  public boolean doubtsLostCopy() {
    return true;
  }

  /** I13: whether a lost copy stays dirty after a post-op. Its disk may lack the written bytes. */
  public boolean keepsMarkOfLostCopy() {
    return true;
  }

  /** I5: whether a lost copy is written again before a repair relies on what it reads. */
  public boolean rewritesLostCopy() {
    return true;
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

  /** P2: whether a sync or loan leaves pending marks about copies that may lack synced bytes. */
  public boolean notesMissedSyncs() {
    return true;
  }

  /** I14: whether a member that gives up marks all others that are out of step. */
  public boolean marksOthersWhenGivingUp() {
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
  public boolean borrowsFromRelatives() {
    return true;
  }

  /** I13: whether a repair takes over the mark of an unfinished write with its bytes. */
  public boolean takesDirtyMark() {
    return true;
  }

  /**
   * P3: whether a new run that is not in step refuses to be the source of an object that was dirty.
   */
  public boolean withholdsResidue() {
    return true;
  }

  /** P10: whether heal discards what a source said before the object was settled here. */
  public boolean asksAgainAfterSettling() {
    return true;
  }

  /** P1: whether a repair makes a copy longer only by bytes that equal the source's. */
  public boolean growsWithItsBytes() {
    return true;
  }

  /** P1: whether the source of a settling gets back the checksums that a restart has voided. */
  public boolean restoresSumsOfSource() {
    return true;
  }

  /** P10: whether heal waits for a truncation that only its source has got so far. */
  public boolean awaitsTruncation() {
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

  /**
   * I13: whether a write that a heal has left alone stays marked after its lease has ended. Until
   * it is settled, a member in step may lack both the write and the mark, if the mount is of an
   * older release.
   */
  public boolean keepsMarkOfOwnWrites() {
    return true;
  }
}
