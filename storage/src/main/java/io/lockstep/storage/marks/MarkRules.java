package io.lockstep.storage.marks;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.Decision.Admit;
import io.lockstep.storage.marks.Decision.Refuse;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides how the marks of an object change on each request, and returns a {@link Decision}.
 *
 * <p>The caller must make an admitted change of marks durable before it touches the data (I5). The
 * replica's configuration has checked mode and epoch before. The protected methods are the single
 * decisions that tests change one at a time.
 *
 * <p>Immutable.
 */
public class MarkRules {
  public static final MarkRules DEFAULT = new MarkRules();

  protected MarkRules() {}

  /** The decisions about sizes (I15). */
  public SizeRules sizes() {
    return SizeRules.PRODUCTION;
  }

  /** As the other {@code onWrite}, for a change that may touch any byte. */
  public final Decision onWrite(ObjectMarks marks, WriteContext context, boolean data) {
    return onWrite(marks, context, data, Regions.ALL, 0);
  }

  /**
   * A write, truncate, allocate, or a pre-op alone.
   *
   * @param data whether bytes will be touched: the object then exists
   * @param bytes those that may change; not the zeros by which the object grows
   * @param sizeBytes of the object before the change
   */
  public final Decision onWrite(
      ObjectMarks marks, WriteContext context, boolean data, Regions bytes, long sizeBytes) {
    if (marks.tombstone()) {
      return new Refuse(ErrorCode.OBJECT_DELETED);
    }
    if (isFenced(marks, context.token())) {
      return new Refuse(ErrorCode.STALE_TOKEN);
    }
    if (!data && marks.newest().equals(Token.NONE)) {
      // Never written here, or forgotten since: a late pre-op must not create a record.
      return new Admit(marks, false);
    }
    boolean renew =
        marks.dirty() == null || marks.dirty().isOlderThan(context.token(), context.cycle());
    boolean pendingStand = renew ? context.absent().isEmpty() : allStand(marks, context);
    boolean present = marks.present() || data;
    MarkedRegions regions = renew && marks.dirty() != null ? afterRenewal(marks) : marks.regions();
    ObjectMarks next = marks.withRegions(regions.onWrite(bytes, sizeBytes, regionBytes()));
    if (!renew && pendingStand && present == marks.present()) {
      return new Admit(next, widensIntent(marks, next));
    }

    if (renew) {
      next = next.withDirty(new DirtyMark(context.token(), context.cycle(), context.layer()));
    }
    if (!pendingStand) {
      next = renewPending(next, context.absent(), context.epoch());
    }
    return new Admit(next.withPresent(present), true);
  }

  /**
   * Removes the dirty mark if it has this token and cycle (P7), and a pending mark exists for each
   * member of {@code absent} (P2). Another dirty mark, or none, is left alone and is no error. If
   * the named mark was replaced, only its regions are removed: a file that is written all the time
   * is never without a mark.
   */
  public final Decision onClearDirty(
      ObjectMarks marks, Token token, long cycle, Collection<Integer> absent) {
    boolean told = absent.stream().allMatch(member -> stands(marks, member));
    if (marks.dirty() != null && isTheMark(marks.dirty(), token, cycle)) {
      return told
          ? new Admit(maybeClearRegions(marks.withDirty(null)), true)
          : new Refuse(ErrorCode.CONFLICT);
    }

    if (told && !marks.healing() && marks.regions().shrinksBy(token, cycle)) {
      return new Admit(marks.withRegions(marks.regions().onEarlierCleared(regionBytes())), true);
    }
    return new Admit(marks, false);
  }

  /** The copy has missed nothing. Only pending marks about others still need the missed regions. */
  public final ObjectMarks onInStep(ObjectMarks marks) {
    return keepsMissed(marks) ? marks : marks.withRegions(marks.regions().withoutMissed());
  }

  /**
   * A heal, or a copy of another object, has ended. Settling keeps its regions, because other
   * members may not have followed yet.
   */
  public final ObjectMarks onHealed(ObjectMarks marks) {
    return onInStep(maybeClearRegions(marks));
  }

  /** As {@link #onHealed(ObjectMarks)}. The member also drops its pending mark about itself. */
  public final ObjectMarks onHealed(ObjectMarks marks, int self) {
    return onHealed(marks.withoutPending(self));
  }

  /** A heal is about to copy bytes that have this mark at their source (I13). */
  public final ObjectMarks onCopyOfDirty(ObjectMarks marks, DirtyMark mark) {
    return marks.withDirty(DirtyMark.newer(marks.dirty(), mark));
  }

  private static ObjectMarks maybeClearRegions(ObjectMarks marks) {
    return marks.isSettled() ? marks.withRegions(marks.regions().onCleared()) : marks;
  }

  /** The member has healed the object. Removes this version of its pending mark (P10). */
  public final Decision onClearPending(ObjectMarks marks, int member, long version) {
    Pending mark = marks.pending().get(member);
    if (mark == null) {
      return new Admit(marks, false);
    }
    if (mark.version() != version) {
      return new Refuse(ErrorCode.CONFLICT);
    }
    return new Admit(marks.withoutPending(member), true);
  }

  /**
   * Refuses older tokens from now on (P1). Absent members get a pending mark. Otherwise they would
   * accept a late write of the old holder when they return. The same seal may come again when
   * another member has failed: that one needs a mark, too.
   */
  public final Decision onSeal(
      ObjectMarks marks, Token token, Collection<Integer> absent, long epoch) {
    if (isFenced(marks, token)) {
      return new Refuse(ErrorCode.STALE_TOKEN);
    }
    boolean known = marks.newest().equals(token) && marks.pending().keySet().containsAll(absent);
    if (marks.tombstone() || known) {
      return new Admit(marks, false);
    }
    return new Admit(renewPending(marks.withNewest(token), absent, epoch), true);
  }

  /**
   * The file is deleted: bytes and marks are removed, a tombstone stays (P15). A newer token is no
   * fence against that: a sweep may seal an object after its file is gone.
   */
  public final Decision onDelete(ObjectMarks marks, Token token) {
    if (marks.tombstone()) {
      return new Admit(marks, false);
    }
    return new Admit(
        new ObjectMarks(
            token.isOlderThan(marks.newest()) ? marks.newest() : token,
            null,
            Collections.emptySortedMap(),
            marks.versions(),
            true,
            Copy.WHOLE,
            false,
            0),
        true);
  }

  /** As the other {@code onRepairBegin}, for the whole object. */
  public final Decision onRepairBegin(
      ObjectMarks marks,
      Token newest,
      @Nullable DirtyMark sourceDirty,
      Collection<Integer> missedBy,
      long epoch) {
    return onRepairBegin(marks, newest, sourceDirty, missedBy, epoch, Regions.ALL);
  }

  /**
   * The bytes of the object are about to be replaced from a source whose newest token is {@code
   * newest}.
   *
   * @param sourceDirty a dirty mark of the source that was not cleared here, or null: this copy
   *     gets it too
   * @param missedBy members out of step that the source has a pending mark about. They also miss
   *     what this copy gets, and may have to heal from it alone (P2)
   * @param scope the bytes that may be replaced
   */
  public final Decision onRepairBegin(
      ObjectMarks marks,
      Token newest,
      @Nullable DirtyMark sourceDirty,
      Collection<Integer> missedBy,
      long epoch,
      Regions scope) {
    if (marks.tombstone()) {
      return new Refuse(ErrorCode.OBJECT_DELETED);
    }
    ObjectMarks next = withRepaired(marks, scope);
    if (marks.newest().isOlderThan(newest)) {
      next = next.withNewest(newest);
    }
    next = next.withDirty(DirtyMark.newer(marks.dirty(), sourceDirty));
    next = next.withCopy(marks.copy().isUntrusted() ? marks.copy() : Copy.HALF);
    List<Integer> untold = missedBy.stream().filter(member -> isUntold(marks, member)).toList();
    next = renewPending(next, untold, epoch);
    return new Admit(next, !next.equals(marks));
  }

  /**
   * The bytes were replaced and are durable.
   *
   * @param ownDirty the dirty mark that was found when the heal began and that no client has
   *     renewed since; null to keep the present mark
   */
  public final Decision onRepairEnd(ObjectMarks marks, @Nullable DirtyMark ownDirty) {
    ObjectMarks next = marks.withCopy(Copy.WHOLE);
    if (ownDirty != null && ownDirty.equals(marks.dirty())) {
      next = next.withDirty(null);
    }
    return new Admit(next, !next.equals(marks));
  }

  /**
   * Heal gives up on the object (I14). The copy still takes over the marks of its sources, as in
   * {@link #onRepairBegin}: it may become the only one that tells others what they have missed. It
   * drops its other pending marks, since one from a seal would discredit the last good copy.
   */
  public final ObjectMarks onGivenUp(
      ObjectMarks marks,
      @Nullable DirtyMark sourceDirty,
      Collection<Integer> missedBy,
      long epoch) {
    SortedMap<Integer, Pending> kept = new TreeMap<>(marks.pending());
    kept.keySet().retainAll(missedBy);
    ObjectMarks own = marks.withPending(kept, marks.versions());
    return onRepairBegin(own, marks.newest(), sourceDirty, missedBy, epoch) instanceof Admit admit
        ? admit.marks().withCopy(afterGivingUp())
        : marks;
  }

  /** The same for a copy that has all synced bytes, so that settling may keep it. */
  public final ObjectMarks onLeftToSettling(
      ObjectMarks marks,
      @Nullable DirtyMark sourceDirty,
      Collection<Integer> missedBy,
      long epoch) {
    Regions scope = marks.regions().missed();
    return onRepairBegin(marks, marks.newest(), sourceDirty, missedBy, epoch, scope)
            instanceof Admit admit
        ? admit.marks().withCopy(Copy.LOST)
        : marks;
  }

  /** The copies of these members may lack synced bytes. */
  public final ObjectMarks onSyncMissed(
      ObjectMarks marks, Collection<Integer> members, long epoch) {
    return renewPending(marks, members, epoch);
  }

  /** These members have left a copy for a snapshot to their heal. It may differ anywhere (P41). */
  public final ObjectMarks onCopyMissed(
      ObjectMarks marks, Collection<Integer> members, long epoch) {
    return members.isEmpty() || marks.tombstone() || marks.isMissing()
        ? marks
        : renewPending(marks, members, epoch).withRegions(marks.regions().withAllMissed());
  }

  /** This member is one of those. */
  public final ObjectMarks onCopyLeft(ObjectMarks marks) {
    return marks.tombstone() ? marks : marks.withRegions(marks.regions().withAllMissed());
  }

  /** The master has settled the other copies of a missing object, and knows its size. */
  public final ObjectMarks onSettledElsewhere(ObjectMarks marks) {
    return marks.withDirty(null);
  }

  /** The bytes are about to be deleted. The copy is not whole until a heal has ended. */
  public final Admit onRenewal(ObjectMarks marks) {
    if (marks.tombstone()) {
      return new Admit(marks, false);
    }
    ObjectMarks next =
        withRepaired(marks.healing() ? marks : marks.withCopy(Copy.HALF), Regions.ALL);
    return new Admit(next, !next.equals(marks));
  }

  /** I14: a copy that is about to be emptied must never be kept as the last one. */
  public ObjectMarks onEmptying(ObjectMarks marks) {
    return marks.withCopy(Copy.MISSING);
  }

  /** A sync of the bytes failed. Neither this run nor a later one may trust them. */
  public final Decision onSyncFailed(ObjectMarks marks) {
    ObjectMarks next =
        marks.tombstone() || marks.isMissing() ? marks : marks.withCopy(afterFailedSync(marks));
    return new Admit(next, !next.equals(marks));
  }

  /** The unit in which marks name bytes: a multiple of the block size. */
  protected long regionBytes() {
    return 1 << 20;
  }

  /** I13: whether a write must wait until a wider intent is durable. */
  protected boolean widensIntent(ObjectMarks before, ObjectMarks after) {
    return !after.regions().intent().equals(before.regions().intent());
  }

  /**
   * I13: the regions of a dirty mark outlive it if a newer one takes its place. Those of a repair
   * stay with the newest mark, whose bytes it may yet copy.
   */
  protected MarkedRegions afterRenewal(ObjectMarks marks) {
    return marks.healing() ? marks.regions() : marks.regions().onReplaced(marks.dirty());
  }

  /** I13: what a repair changes is marked like a write. */
  protected ObjectMarks withRepaired(ObjectMarks marks, Regions scope) {
    return marks.withRegions(marks.regions().onRepair(scope));
  }

  /** I13: whether another member still needs to know what it has missed. */
  protected boolean keepsMissed(ObjectMarks marks) {
    return !marks.pending().isEmpty();
  }

  /** I14: the state of a copy that cannot be healed. */
  protected Copy afterGivingUp() {
    return Copy.MISSING;
  }

  /** The state of the copy after a failed sync. */
  protected Copy afterFailedSync(ObjectMarks marks) {
    return Copy.LOST;
  }

  /** I1: whether a token is too old. */
  protected boolean isFenced(ObjectMarks marks, Token token) {
    return token.isOlderThan(marks.newest());
  }

  /** P7: whether a clear names this mark. */
  protected boolean isTheMark(DirtyMark mark, Token token, long cycle) {
    return mark.names(token, cycle);
  }

  /** P2: whether a copy that is being healed has no pending mark about this member yet. */
  protected boolean isUntold(ObjectMarks marks, int member) {
    return !marks.hasPendingFor(member);
  }

  /** P2: whether a pending mark about this member exists. */
  protected boolean stands(ObjectMarks marks, int member) {
    return marks.hasPendingFor(member);
  }

  private static boolean allStand(ObjectMarks marks, WriteContext context) {
    for (int member : context.absent()) {
      Pending mark = marks.pending().get(member);
      if (mark == null || Long.compareUnsigned(mark.epoch(), context.epoch()) < 0) {
        return false;
      }
    }
    return true;
  }

  private static ObjectMarks renewPending(
      ObjectMarks marks, Collection<Integer> absent, long epoch) {
    if (absent.isEmpty()) {
      return marks;
    }
    SortedMap<Integer, Pending> renewed = new TreeMap<>(marks.pending());
    long version = marks.versions() + 1;
    for (int member : absent) {
      renewed.put(member, new Pending(version, epoch));
    }
    return marks.withPending(renewed, version);
  }
}
