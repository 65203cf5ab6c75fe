package io.lockstep.fs.locks;

import io.lockstep.core.Agent;
import io.lockstep.core.Times;
import io.lockstep.fs.locks.LockSpec.Whose;
import io.lockstep.replication.session.SessionClock;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ReclaimLocks;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetLock;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the file locks of a mount still hold, from the events of its session.
 *
 * <p>Without a reclaim right, they are lost when the session was not renewed in time (P13). With
 * one, they only pause. They go on when the session is renewed, or when lockd grants the claim of
 * its reclaiming session (P32). In both cases, a new lockd first gets a report (P5).
 *
 * <p>Confined to the agent of its {@link FileLocks}, but for {@link #hasLostSince}.
 */
public final class LockSession {
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);

  /**
   * The parts of a {@link FileLocks}.
   *
   * @param failAll fails all unanswered operations
   */
  record Parts(
      HeldLocks held,
      AbandonedLocks abandoned,
      LockRequests requests,
      DelegatedLocks delegated,
      Runnable failAll) {}

  /** Who waits for the outcome of a claim, and since when changes of names are unsent. */
  private record Reclaimer(OptionalLong queuedNs, Consumer<Boolean> verdict) {}

  private final Peer lockd;
  private final Agent agent;
  private final Times times;
  private final BooleanSupplier reclaimable;
  private final Parts parts;
  private final SessionClock life;
  private final LockReclaim reclaim;
  private final ReleasedLocks released = new ReleasedLocks();
  private final CompletableFuture<Void> reported = new CompletableFuture<>();
  private volatile @Nullable Long lostNs;

  /** The newest position that lockd has reported. An operation that begins now comes behind it. */
  private LockdPosition newest = LockdPosition.FIRST;

  /** What lockd has granted up to here was for an expired session. */
  private LockdPosition claimedAt = LockdPosition.FIRST;

  /** When the last answered renewal was sent. It counts once lockd has the report. */
  private long renewedNs;

  /** The locks are those of an earlier process, and no program runs until lockd has judged them. */
  private boolean inheriting;

  /** An operator has cleared locks, and only the present lockd knows which. */
  private boolean cleared;

  /** The expired session that has last held the locks, until lockd has judged them; 0 = none. */
  private long claim;

  /** Whether a claimed lock was lost since the last verdict. */
  private boolean mustForfeit;

  private @Nullable Reclaimer reclaimer;

  LockSession(Peer lockd, Agent agent, Times times, BooleanSupplier reclaimable, Parts parts) {
    this.lockd = lockd;
    this.agent = agent;
    this.times = times;
    this.reclaimable = reclaimable;
    this.parts = parts;
    this.reclaim = new LockReclaim(lockd, agent, times, this::onRefused, this::onReclaimed);
    this.life = new SessionClock(times, nowNs());
    life.onOpened(nowNs());
  }

  // ---- for operations

  boolean isValid() {
    return life.isValid(nowNs());
  }

  boolean hasReclaimRight() {
    return reclaimable.getAsBoolean();
  }

  /** The newest term of lockd that this mount has heard of. */
  long term() {
    return reclaim.term();
  }

  boolean isReporting() {
    return reclaim.isUnderWay();
  }

  LockdPosition newest() {
    return newest;
  }

  LockdPosition seen(long term, long position) {
    LockdPosition at = LockdPosition.of(term, position);
    newest = newest.max(at);
    return at;
  }

  /** Whether an outcome of that position may belong to a session that has expired. */
  boolean mayBeOutdated(LockdPosition at) {
    return hasReclaimRight() && (!isValid() || at.compareTo(claimedAt) <= 0);
  }

  /** An owner is about to release or weaken its locks within this range. */
  void onReleasing(LockSpec range) {
    released.add(range, parts.held.within(range), newest, nowNs());
  }

  /** By any thread. */
  boolean hasLostSince(long sinceNs) {
    Long lost = lostNs;
    return lost != null && lost - sinceNs > 0;
  }

  /** By any thread. Completes when lockd has first answered a report. */
  CompletableFuture<Void> reported() {
    return reported;
  }

  // ---- one session

  /** The locks are those of an earlier process (P17). lockd judges them before their use. */
  void onTakenOver() {
    inheriting = true;
    life.onOpened(nowNs());
  }

  void onTick() {
    if (!life.hasEnded() && !isValid() && !hasReclaimRight()) {
      loseAll();
    }
  }

  void onRenewed(long sentNs, long term) {
    boolean late = !isValid();
    onTick();
    renewedNs = sentNs;
    // A new lockd waits for the report only as long as earlier renewals last (P5).
    boolean known = term <= reclaim.term() && !reclaim.isUnderWay();
    if (known || inheriting || parts.held.keys().isEmpty()) {
      life.extend(sentNs);
    }
    if (late && isValid()) {
      parts.abandoned.release();
    }
    boolean reports = life.hasEnded() ? reclaimer != null : isValid() || hasReclaimRight();
    if (reports && term > reclaim.term()) {
      if (cleared) {
        loseAll();
      }
      parts.delegated.clear();
      report(term, parts.held.messages());
    }
  }

  private void report(long term, List<SetLock> locks) {
    ReclaimLocks.Builder heading = ReclaimLocks.newBuilder().setLockdTerm(term);
    if (claim != 0) {
      heading.setClaimedFrom(claim).addAllFormerSessions(released.formerSessions());
    }
    parts.requests.pause();
    reclaim.begin(heading.build(), locks);
  }

  private void onRefused(List<Whose> owners) {
    if (claim != 0 && !owners.isEmpty()) {
      mustForfeit = true;
    }
    parts.abandoned.lose(owners);
  }

  /** The new lockd knows what this mount holds, so operations go on. */
  private void onReclaimed(LockdPosition at) {
    if (claim != 0) {
      claimedAt = seen(at.term(), at.position());
      life.onOpened(renewedNs);

      claim = 0;
      judge(reclaimer);
    }
    if (isValid() || hasReclaimRight()) {
      life.extend(renewedNs);
    }
    inheriting = false;
    cleared = false;
    reported.complete(null);
    parts.requests.resume();
    parts.abandoned.release();
  }

  /** The message about the cleared locks may be lost, so lockd is asked which are left. */
  public void onReclaimRightEnded() {
    if (!isValid() || reclaim.isUnderWay() || reclaim.term() == 0) {
      loseAll();
      return;
    }
    cleared = true;
    report(
        reclaim.term(),
        parts.held.messages().stream()
            .filter(lock -> lock.getFlock() || !parts.delegated.covers(lock.getInode()))
            .toList());
  }

  void onEnded() {
    claim = 0;
    mustForfeit = false;
    pause();
    loseAll();
  }

  /** The next session has no locks. */
  void onReopened(long openedNs) {
    onEnded();
    parts.abandoned.clear();
    parts.requests.resume();
    life.onOpened(openedNs);
  }

  private void pause() {
    reclaimer = null;
    life.onEnded();
    reclaim.reset();
    parts.delegated.clear();
    parts.requests.pause();
    parts.requests.outdate();
  }

  private void loseAll() {
    if (parts.held.size() > 0) {
      lostNs = nowNs();
    }
    parts.failAll.run();
    onRefused(List.copyOf(parts.held.keys()));
  }

  // ---- a reclaiming session (P32)

  public void onExpired(long session) {
    // A reclaiming session whose claim was not granted has held nothing.
    claim = claim == 0 ? session : claim;
    released.onExpired(session, nowNs());
    pause();
  }

  /**
   * The claim follows the first renewal of the reclaiming session.
   *
   * @param queuedNs when the oldest unsent change of names was accepted
   * @param verdict gets whether the unsent work may go on: any lock may have guarded any of it
   */
  public void onInherited(OptionalLong queuedNs, Consumer<Boolean> verdict) {
    reclaimer = new Reclaimer(queuedNs, verdict);
  }

  private void judge(Reclaimer waiting) {
    Consumer<Boolean> tell =
        kept -> {
          if (waiting.equals(reclaimer)) {
            reclaimer = null;
            mustForfeit = false;
            if (!kept) {
              lostNs = nowNs();
            }
            waiting.verdict.accept(kept);
          }
        };
    if (mustForfeit || waiting.queuedNs.isEmpty()) {
      // Later, so that a successor finds the lost locks noted before the verdict (P17).
      agent.deliver(() -> tell.accept(!mustForfeit));
    } else {
      mayArriveLate(waiting.queuedNs.getAsLong(), /* endedInTerm= */ 0, tell);
    }
  }

  /** See {@link io.lockstep.replication.session.ReclaimRight#mayArriveLate}. */
  public void mayArriveLate(long acceptedNs, long endedInTerm, Consumer<Boolean> then) {
    askAboutReleases(acceptedNs, endedInTerm, _ -> true, then);
  }

  /**
   * A question counts all uses since its first release, which may be that of another file. So it is
   * repeated for the refused files alone, until none is left or all are refused.
   */
  private void askAboutReleases(
      long acceptedNs, long endedInTerm, LongPredicate files, Consumer<Boolean> then) {
    ReclaimLocks.Builder question = released.question(acceptedNs, endedInTerm, files);
    if (question == null || question.getLocksCount() == 0 || !hasReclaimRight()) {
      then.accept(question != null && question.getLocksCount() == 0);
      return;
    }
    lockd.call(
        Request.newBuilder().setReclaimLocks(question.setLockdTerm(reclaim.term())).build(),
        times.memberCallNs(),
        (reply, payload) -> {
          payload.release();
          Set<Long> refused =
              reply.getReclaimLocks().getRefusedList().stream()
                  .map(index -> question.getLocks(index).getInode())
                  .collect(Collectors.toSet());
          boolean allRefused =
              question.getLocksList().stream().allMatch(lock -> refused.contains(lock.getInode()));
          if (LockReclaim.isWorthRepeating(Replies.code(reply))) {
            agent.schedule(RETRY_NS, () -> mayArriveLate(acceptedNs, endedInTerm, then));
          } else if (!Replies.isOk(reply) || allRefused) {
            agent.deliver(() -> then.accept(false));
          } else if (refused.isEmpty()) {
            agent.deliver(() -> then.accept(true));
          } else {
            agent.deliver(() -> askAboutReleases(acceptedNs, endedInTerm, refused::contains, then));
          }
        });
  }

  /** Bytes of the file were dropped, so the holders of its locks must not go on. */
  public void onWorkLost(long inode) {
    for (Whose owner : parts.held.keys()) {
      if (owner.inode() == inode) {
        onReleasing(LockSpec.all(owner));
        parts.abandoned.release(owner);
      }
    }
  }

  private long nowNs() {
    return agent.clock().nowNs();
  }
}
