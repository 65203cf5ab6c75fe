package io.lockstep.replication.suspension;

import static io.lockstep.replication.suspension.SuspensionEffect.ASK;
import static io.lockstep.replication.suspension.SuspensionEffect.CHECK_LOCKS;
import static io.lockstep.replication.suspension.SuspensionEffect.CONFIRM_SEGMENTS;
import static io.lockstep.replication.suspension.SuspensionEffect.DROP_PAGES;
import static io.lockstep.replication.suspension.SuspensionEffect.END_SEGMENTS;
import static io.lockstep.replication.suspension.SuspensionEffect.EXPIRE_SEGMENTS;
import static io.lockstep.replication.suspension.SuspensionEffect.LEAVE_SEGMENTS;
import static io.lockstep.replication.suspension.SuspensionEffect.LOSE;
import static io.lockstep.replication.suspension.SuspensionEffect.OWN_TOKEN;
import static io.lockstep.replication.suspension.SuspensionEffect.RELEASE;
import static io.lockstep.replication.suspension.SuspensionEffect.RESUME;
import static io.lockstep.replication.suspension.SuspensionEffect.RETAKE;
import static io.lockstep.replication.suspension.SuspensionEffect.SUSPEND;
import static io.lockstep.replication.suspension.SuspensionEffect.TICK;
import static io.lockstep.replication.suspension.SuspensionEffect.TICK_LATER;
import static io.lockstep.replication.suspension.SuspensionEffect.TICK_SEGMENTS;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.posix.WriterTokens;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides how the exclusive lease of one object outlasts an outage (P33). The eager lock and its
 * operations keep what is one lease to them. Below it, this machine pauses that lease, or replaces
 * it at lockd by another one, with a new id and token.
 *
 * <pre>
 * LIVE --clock runs out--> PAUSED --lockd confirms it--> LIVE
 *   |                        | session ended, report refused
 *   +--gives way--> LEAVING -+-> RELEASING -> ENDED -> ASKING -> GRANTED -> CHECKING -> LIVE
 * </pre>
 *
 * <p>Every state becomes NONE if the lease is lost, or no work is left that needs it. The segments
 * of a large file pause and end with its lease, and are taken anew after it.
 *
 * <p>Events are confined to one thread. Others may ask for the state and the tokens.
 */
public final class Suspension {
  public enum State {
    /** There is no exclusive lease, or it is lost, or its release is sent. */
    NONE,
    /** The lease is in use. */
    LIVE,
    /** Its time has run out, but lockd may still have it. */
    PAUSED,
    /** It is to be given up, once the kernel has dropped its pages. */
    LEAVING,
    /** It is being released unclean, so that the object is sealed and settled (P1). */
    RELEASING,
    /** It has ended. The next one waits for the session, the members, or the file's lease. */
    ENDED,
    /** The next one is asked for. */
    ASKING,
    /** That is granted. The configuration of its epoch may still be unknown. */
    GRANTED,
    /** The file is unchanged. The mount asks about the file locks that it has released. */
    CHECKING;

    boolean mayBecome(State next) {
      return switch (next) {
        case NONE, LIVE -> true;
        case PAUSED, LEAVING -> this == LIVE;
        case RELEASING -> this != NONE && this != RELEASING && this != ENDED;
        case ENDED -> this == RELEASING;
        case ASKING -> this == ENDED;
        case GRANTED -> this == ASKING || this == LIVE;
        case CHECKING -> this == GRANTED;
      };
    }
  }

  private volatile State state = State.NONE;
  private int step;

  /** The id of the lease in the eager lock. The next field: at lockd. */
  private volatile long localId;

  private long lockdId;

  /** The latest exclusive grant. The next field: the latest one that was used. */
  private LeaseGrant offered = LeaseGrant.getDefaultInstance();

  private volatile LeaseGrant used = LeaseGrant.getDefaultInstance();
  private volatile Token seen = Token.NONE;
  private long endedInTerm;

  public Suspension copy() {
    Suspension copy = new Suspension();
    copy.state = state;
    copy.step = step;
    copy.localId = localId;
    copy.lockdId = lockdId;
    copy.offered = offered;
    copy.used = used;
    copy.seen = seen;
    copy.endedInTerm = endedInTerm;
    return copy;
  }

  // ---- state

  public State state() {
    return state;
  }

  /** Rises with each change of the state, which outdates the answers that are under way. */
  public int step() {
    return step;
  }

  public long localId() {
    return localId;
  }

  public long lockdId() {
    return lockdId;
  }

  public LeaseGrant used() {
    return used;
  }

  /** A change under a newer token is another mount's. */
  public Token seen() {
    return seen;
  }

  /** The last term of lockd that had the lease, if that ended before its session; else 0. */
  public long endedInTerm() {
    return endedInTerm;
  }

  public boolean isSuspended() {
    State now = state;
    return now != State.NONE && now != State.LIVE;
  }

  public boolean isTakingAnew() {
    return state == State.ASKING || state == State.GRANTED || state == State.CHECKING;
  }

  /** Whether another mount has changed the file since this one had its lease. */
  public boolean isChanged(Attributes now) {
    return seen.isOlderThan(WriterTokens.of(now));
  }

  /** The grant that lockd has to know, or null. */
  public @Nullable LeaseGrant reported() {
    return switch (state) {
      case LIVE, PAUSED, LEAVING, GRANTED, CHECKING -> offered;
      case NONE, RELEASING, ENDED, ASKING -> null;
    };
  }

  // ---- events of the eager lock

  public void onGrantedShared(LeaseGrant grant) {
    seen = WriterTokens.of(grant.getAttributes());
  }

  /**
   * @param stores the last token before pages of a mapping were changed without a lease, if any
   *     were
   */
  public List<SuspensionEffect> onGranted(
      long lease, LeaseGrant grant, @Nullable Token stores, LeaseFacts facts) {
    localId = lease;
    lockdId = lease;
    offered = grant;
    used = grant;
    become(State.LIVE);
    if (stores != null || facts.isWorkLate()) {
      seen = stores == null ? seen : stores;
      become(State.GRANTED);
      return List.of(SUSPEND, TICK_LATER);
    }
    use();
    return facts.isFileSuspended() ? onEnding(facts) : List.of(OWN_TOKEN);
  }

  /** A segment's token reaches the writer token of its file. */
  public void onSegmentToken(Token token) {
    seen = WriterTokens.newer(seen, token);
  }

  public void onReleaseSent(long lease) {
    if (lease == localId) {
      become(State.NONE);
    }
  }

  public void onLost() {
    become(State.NONE);
  }

  // ---- the outage

  /** The session's time has run out, or the session has ended. A tick must follow. */
  public List<SuspensionEffect> onExpired(LeaseFacts facts) {
    if (facts.hasSessionEnded() || state == State.GRANTED || state == State.CHECKING) {
      return onEnding(facts);
    }
    if (state != State.LIVE) {
      return List.of();
    }
    become(State.PAUSED);
    return List.of(SUSPEND, EXPIRE_SEGMENTS);
  }

  /** lockd has answered a report, and has not refused this lease. */
  public List<SuspensionEffect> onConfirmed(LeaseFacts facts) {
    if (state != State.PAUSED || !facts.isSessionValid() || facts.isFileSuspended()) {
      return List.of();
    }
    become(State.LIVE);
    return List.of(RESUME, CONFIRM_SEGMENTS);
  }

  /** Other mounts are to have the file, whose lease is in use. */
  public List<SuspensionEffect> onGivingWay() {
    become(State.LEAVING);
    return List.of(SUSPEND, LEAVE_SEGMENTS, DROP_PAGES, TICK);
  }

  /** Makes sure that lockd ends the lease. Otherwise it would grant the next one without a seal. */
  public List<SuspensionEffect> onEnding(LeaseFacts facts) {
    if (!state.mayBecome(State.RELEASING)) {
      return List.of();
    }
    if (!facts.hasSessionEnded() && !isTakingAnew()) {
      endedInTerm = Math.max(facts.reportedTerm(), used.getLockdTerm());
    }
    boolean begins = state == State.LIVE;
    become(State.RELEASING);
    return begins ? List.of(SUSPEND, END_SEGMENTS, RELEASE) : List.of(END_SEGMENTS, RELEASE);
  }

  public List<SuspensionEffect> onReleased() {
    if (state != State.RELEASING) {
      return List.of();
    }
    become(State.ENDED);
    return List.of(TICK);
  }

  // ---- the return

  /** Takes the next step, if it waits for nothing any more. */
  public List<SuspensionEffect> onTick(LeaseFacts facts) {
    if (isSuspended() && !facts.isNeeded()) {
      return List.of(LOSE);
    }
    if (state == State.ENDED && facts.isSessionValid() && facts.isReadyToAsk()) {
      return List.of(ASK);
    }
    return state == State.GRANTED && facts.knows(offered.getEpoch()) ? compare(facts) : List.of();
  }

  public void onAsking(long lease) {
    lockdId = lease;
    become(State.ASKING);
  }

  public List<SuspensionEffect> onOffered(LeaseGrant grant) {
    offered = grant;
    become(State.GRANTED);
    return List.of(TICK);
  }

  public List<SuspensionEffect> onRefused(ErrorCode code, LeaseFacts facts) {
    return code == ErrorCode.STALE_LEASE ? onEnding(facts) : List.of(LOSE);
  }

  private List<SuspensionEffect> compare(LeaseFacts facts) {
    if (isChanged(offered.getAttributes()) || facts.mayHaveLostSince(used.getEpoch())) {
      return List.of(LOSE);
    }
    become(State.CHECKING);
    // Stores through mappings may follow an unlock even without an outage.
    boolean guarded =
        !facts.isSegment() && (lockdId == localId ? facts.isWorkLate() : facts.hasWork());
    return guarded ? List.of(CHECK_LOCKS) : onChecked(true, facts);
  }

  public List<SuspensionEffect> onChecked(boolean mayArriveLate, LeaseFacts facts) {
    if (!mayArriveLate) {
      return List.of(LOSE);
    }
    if (!facts.isSessionValid()) {
      return onEnding(facts);
    }
    use();
    return List.of(OWN_TOKEN, RETAKE);
  }

  /** Only now may other threads find the lease in use, since the work has its new token. */
  public List<SuspensionEffect> onRetaken() {
    become(State.LIVE);
    return List.of(RESUME, TICK_SEGMENTS);
  }

  private void use() {
    used = offered;
    endedInTerm = 0;
    seen = Convert.token(used.getToken());
  }

  private void become(State next) {
    Check.that(state.mayBecome(next), "lease %d: %s -> %s", localId, state, next);
    state = next;
    step++;
  }
}
