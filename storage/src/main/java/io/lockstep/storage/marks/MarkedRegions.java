package io.lockstep.storage.marks;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import org.jspecify.annotations.Nullable;

/**
 * Where this copy of an object may differ from the others (I13). Two copies are equal outside the
 * regions that either of them names, if the bytes behind their ends count as zeros.
 *
 * <p>Only {@code intent} and {@code missed} are stored. So a daemon that stays up knows exactly
 * what was written, and a new run knows what may have been.
 *
 * <p>Immutable.
 *
 * @param latest changed under the present dirty mark, or by a repair
 * @param earlier changed under former dirty marks, which were replaced before their clear came
 * @param earlierMark the newest of these marks, or null
 * @param intent covers all changes that are not cleared, and is durable before each. It names more,
 *     so that most writes need no flush
 * @param missed changes that were cleared while this member or another one was out of step
 */
public record MarkedRegions(
    Regions latest,
    Regions earlier,
    @Nullable DirtyMark earlierMark,
    Regions intent,
    Regions missed) {
  public static final MarkedRegions NONE = stored(Regions.NONE, Regions.NONE);

  /** The intent widens with the square of the number of written ranges, counted in these. */
  private static final int SCATTER = 16;

  /** By how many regions the intent may exceed one write. */
  private static final int AHEAD_MAX = 1024;

  /** The intent covers all of an object of so many regions at once. */
  private static final int SMALL_MAX = 16;

  static MarkedRegions stored(Regions intent, Regions missed) {
    return new MarkedRegions(intent, Regions.NONE, null, intent, missed);
  }

  /** What marks without regions mean: the whole object. */
  static MarkedRegions whole(boolean unsettled, boolean pending) {
    return stored(unsettled ? Regions.ALL : Regions.NONE, pending ? Regions.ALL : Regions.NONE);
  }

  /** Where this copy may differ from those of members in step, if it is in step itself. */
  public Regions unsettled() {
    return latest.union(earlier);
  }

  /** A client changes these bytes. The intent stays the same if it covers them. */
  MarkedRegions onWrite(Regions bytes, long sizeBytes, long regionBytes) {
    Regions written = bytes.alignedTo(regionBytes);
    Regions wider = intent;
    if (!intent.covers(written)) {
      Regions ahead = ahead(written.ranges().get(written.count() - 1), sizeBytes, regionBytes);
      wider = intent.union(written.alignedTo(intentBytes(regionBytes)).union(ahead));
    }
    return new MarkedRegions(latest.union(written), earlier, earlierMark, wider, missed);
  }

  /**
   * What will probably be written next. Regions behind the end of the object cost nothing to
   * settle.
   */
  private Regions ahead(Range last, long sizeBytes, long regionBytes) {
    long aheadBytes = AHEAD_MAX * regionBytes;
    if (sizeBytes <= SMALL_MAX * regionBytes) {
      return Regions.of(0, aheadBytes);
    }
    if (last.end() < sizeBytes) {
      Range run = latest.next(last.offset() - 1);
      aheadBytes =
          run == null ? 0 : Math.min(aheadBytes, 2 * Math.max(0, last.offset() - run.offset()));
    }
    return Regions.of(last.end(), Math.min(last.end(), Limits.FILE_BYTES_MAX) + aheadBytes)
        .alignedTo(regionBytes);
  }

  private long intentBytes(long regionBytes) {
    long scatter = Math.max(1, (latest.count() + earlier.count()) / SCATTER);
    return regionBytes * Math.min(AHEAD_MAX, Long.highestOneBit(scatter * scatter));
  }

  /** A repair may change these regions, or their bytes are lost. */
  MarkedRegions onRepair(Regions scope) {
    return new MarkedRegions(
        latest.union(scope), earlier, earlierMark, intent.union(scope), missed);
  }

  /** A newer dirty mark replaces this one. */
  MarkedRegions onReplaced(DirtyMark mark) {
    return new MarkedRegions(Regions.NONE, unsettled(), mark, intent, missed);
  }

  /** Whether this clear names {@link #earlierMark}, and would remove any regions. */
  boolean shrinksBy(Token token, long cycle) {
    return earlierMark != null && earlierMark.names(token, cycle) && !latest.covers(earlier);
  }

  /**
   * The clear of {@link #earlierMark} has come. The intent keeps its regions for one more cycle,
   * since the writer will probably return to them. It must not grow: nobody waits for a flush.
   */
  MarkedRegions onEarlierCleared(long regionBytes) {
    Regions recent = intent.narrowedTo(unsettled().alignedTo(intentBytes(regionBytes)));
    return new MarkedRegions(latest, Regions.NONE, null, recent, missed.union(earlier));
  }

  /** All changes are durable on all members that took part. */
  MarkedRegions onCleared() {
    return stored(Regions.NONE, missed.union(unsettled()));
  }

  MarkedRegions withAllMissed() {
    return new MarkedRegions(latest, earlier, earlierMark, intent, Regions.ALL);
  }

  MarkedRegions withoutMissed() {
    return new MarkedRegions(latest, earlier, earlierMark, intent, Regions.NONE);
  }
}
