package io.lockstep.simulation.explore;

import static io.lockstep.simulation.explore.OutageVariant.ADOPTS_TENURE;
import static io.lockstep.simulation.explore.OutageVariant.ANY_TENURE_INHERITS;
import static io.lockstep.simulation.explore.OutageVariant.EARLY_CHANGES;
import static io.lockstep.simulation.explore.OutageVariant.INHERITS_ONCE;
import static io.lockstep.simulation.explore.OutageVariant.KEEPS_DELEGATION;
import static io.lockstep.simulation.explore.OutageVariant.KEEPS_GUARDED_WORK;
import static io.lockstep.simulation.explore.OutageVariant.NAMES_LATEST;
import static io.lockstep.simulation.explore.OutageVariant.NOTES_GRANTS;
import static io.lockstep.simulation.explore.OutageVariant.NO_ANSWERS;
import static io.lockstep.simulation.explore.OutageVariant.NO_NOTES;
import static io.lockstep.simulation.explore.OutageVariant.OLD_REPORT;
import static io.lockstep.simulation.explore.OutageVariant.QUERY_CONFLICTS;
import static io.lockstep.simulation.explore.OutageVariant.REMOVES_WRITTEN;
import static io.lockstep.simulation.explore.OutageVariant.TIMED_GRACE;
import static io.lockstep.simulation.explore.OutageVariant.UNCHECKED_BYTES;
import static io.lockstep.simulation.explore.OutageVariant.UNCHECKED_NAMES;
import static io.lockstep.simulation.explore.OutageVariant.UNSEEN_END;

import io.lockstep.replication.suspension.SuspensionEffect;
import io.lockstep.simulation.explore.World.Violation;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;

/**
 * How a mount outlasts an outage (P32, P33). Its lease is the product's, in an {@link
 * ExploredLease}. Sessions, locks and the log are models.
 *
 * <p>Mount A holds a lock. Under it, A has written bytes to one file and removed another, and has
 * sent neither change. Mount B never loses the master, and does whatever lockd lets it. A request
 * and its answer are one step. The model takes two rules for granted: A pauses before the master
 * gives it up (P13), and a seal fences its old writes (I1). Immutable once {@link #after} returns.
 */
final class OutageScene {
  enum Event {
    RENEW(Kind.OTHER, "A renews"),
    REPORT(Kind.REQUEST, "A reports to lockd"),
    INHERIT(Kind.REQUEST, "A opens a reclaiming session"),
    CLAIM(Kind.REQUEST, "A claims its lock"),
    SEND_NAME(Kind.REQUEST, "A sends its removal"),
    DROP_PAGES(Kind.OTHER, "the kernel of A drops its pages"),
    RELEASE(Kind.REQUEST, "A releases its lease"),
    TAKE_LEASE(Kind.REQUEST, "A takes a new lease"),
    CHECK_RELEASED(Kind.OTHER, "A asks whether its bytes may arrive late"),
    SEND_BYTES(Kind.REQUEST, "A sends its bytes"),
    UNLOCK(Kind.OTHER, "A unlocks"),
    B_LOCKS(Kind.OTHER, "B locks"),
    B_UNLOCKS(Kind.OTHER, "B unlocks"),
    B_READS(Kind.OTHER, "B reads the file that A has written"),
    B_WRITES(Kind.OTHER, "B writes the file that A has written"),
    B_LISTS(Kind.OTHER, "B lists the directory"),
    B_REPLACES(Kind.OTHER, "B replaces the file that A has removed"),
    B_REWRITES(Kind.OTHER, "B writes the file that A has removed"),
    EXPIRE(Kind.FAULT, "the session of A expires"),
    NEW_LEADER(Kind.FAULT, "the leader changes"),
    NO_REPORT(Kind.FAULT, "the grace period ends without a report of A"),
    CLEAR(Kind.FAULT, "`lock clear` frees the lock, and A is not told"),
    GIVE_UP(Kind.FAULT, "A reaches no member, and gives its lease up");

    /** The answer to a request can be lost, which counts as a fault. */
    enum Kind {
      REQUEST,
      FAULT,
      OTHER
    }

    final Kind kind;
    final String words;

    Event(Kind kind, String words) {
      this.kind = kind;
      this.words = words;
    }
  }

  /** Where A is on its way back. */
  private enum Phase {
    RUNNING,
    PAUSED,
    ENDED,
    CLAIMING
  }

  /** What became of A's lock, bytes or removal. A lock is done when its program has released it. */
  private enum Fate {
    KEPT,
    DONE,
    LOST
  }

  private enum Fact {
    // What A knows.
    KNOWS_TERM,
    // The log. A session that is not open has left a courtesy state.
    OPEN,
    DELEGATED,
    ANSWER_STORED,
    NAME_NOTED,
    // lockd.
    IN_GRACE,
    LEASED_TO_A,
    LOCKED_BY_A,
    LOCKED_BY_B,
    // History, which only the promises look at. Work is missed if B has looked under the lock.
    LOCK_TAKEN,
    BYTES_ARRIVED,
    BYTES_MISSED,
    BYTES_OVERTAKEN,
    NAME_ARRIVED,
    NAME_MISSED,
    NAME_OVERTAKEN,
    NAME_SEEN,
    CLEARED_UNNOTICED,
    SOMETHING_ENDED,
    MAY_LOSE_ALL
  }

  /** An end has the number of its session, or this plus the token of a lease that was given up. */
  private static final int LEASE_ENDS = 16;

  private final OutageVariant variant;
  private final ExploredLease lease;
  private EnumSet<Fact> facts =
      EnumSet.of(Fact.KNOWS_TERM, Fact.OPEN, Fact.DELEGATED, Fact.LEASED_TO_A, Fact.LOCKED_BY_A);
  private List<Violation> violations = List.of();

  private Phase phase = Phase.RUNNING;
  private Fate lock = Fate.KEPT;
  private Fate bytes = Fate.KEPT;
  private Fate name = Fate.KEPT;
  private int ownSession;
  private int ownReclaimRight;

  /** The end from which on B could take the lock, or miss the removal. */
  private int lockEnd;

  /** The end from which on B could miss the bytes. */
  private int bytesEnd;

  private int session;
  private int reclaimRight;
  private int token;
  private int writerToken;

  /** lockd's notes: a bit for each end that it has seen, until a lock of B ends. */
  private int quietEnds;

  OutageScene(OutageVariant variant) {
    this(variant, new ExploredLease());
  }

  private OutageScene(OutageVariant variant, ExploredLease lease) {
    this.lease = lease;
    this.variant = variant;
  }

  boolean allows(Event event) {
    boolean grants = !is(Fact.IN_GRACE);
    boolean renews = phase == Phase.RUNNING || phase == Phase.PAUSED;
    boolean runs = phase == Phase.RUNNING;
    boolean directoryIsFree = !is(Fact.OPEN) || !is(Fact.DELEGATED);
    return switch (event) {
      case RENEW -> renews || (phase == Phase.CLAIMING && !is(Fact.OPEN));
      case REPORT -> renews && is(Fact.OPEN) && (is(Fact.KNOWS_TERM) || variant == OLD_REPORT);
      case INHERIT -> phase == Phase.ENDED;
      case CLAIM -> phase == Phase.CLAIMING && is(Fact.OPEN);
      case SEND_NAME ->
          name == Fate.KEPT
              && (phase == Phase.RUNNING || (variant == EARLY_CHANGES && allows(Event.CLAIM)));
      case DROP_PAGES -> lease.awaits(SuspensionEffect.DROP_PAGES);
      case RELEASE -> runs && lease.awaits(SuspensionEffect.RELEASE);
      case TAKE_LEASE -> runs && grants && lease.awaits(SuspensionEffect.ASK);
      case CHECK_RELEASED -> runs && lease.awaits(SuspensionEffect.CHECK_LOCKS);
      case SEND_BYTES, GIVE_UP -> lease.maySend();
      case UNLOCK -> lock == Fate.KEPT;
      case B_LOCKS -> grants && !is(Fact.LOCKED_BY_A) && !is(Fact.LOCKED_BY_B);
      case B_UNLOCKS -> is(Fact.LOCKED_BY_B);
      case B_READS, B_WRITES ->
          bytes == Fate.KEPT && grants && !is(Fact.LEASED_TO_A) && !is(Fact.BYTES_OVERTAKEN);
      case B_LISTS, B_REPLACES, B_REWRITES -> name == Fate.KEPT && directoryIsFree;
      case EXPIRE -> is(Fact.OPEN);
      case NEW_LEADER -> true;
      case NO_REPORT -> is(Fact.IN_GRACE);
      case CLEAR -> is(Fact.LOCKED_BY_A);
    };
  }

  OutageScene after(Event event, boolean answered) {
    OutageScene next = new OutageScene(variant, new ExploredLease(lease));
    next.facts = facts.clone();
    next.phase = phase;
    next.lock = lock;
    next.bytes = bytes;
    next.name = name;
    next.ownSession = ownSession;
    next.ownReclaimRight = ownReclaimRight;

    next.lockEnd = lockEnd;
    next.bytesEnd = bytesEnd;
    next.session = session;
    next.reclaimRight = reclaimRight;
    next.token = token;
    next.writerToken = writerToken;
    next.quietEnds = quietEnds;
    next.apply(event, answered);
    if (next.bytes != Fate.KEPT || next.lease.isGone()) {
      next.bytes = lose(next.bytes);
      next.lease.end();
    }
    next.checkPromises();
    next.forgetFinished();
    return next;
  }

  /** Scenes that differ only in the history of finished work have the same future. */
  private void forgetFinished() {
    if (bytes != Fate.KEPT) {
      token = 0;
      writerToken = 0;
      bytesEnd = 0;
      quietEnds &= (1 << LEASE_ENDS) - 1;
      clear(Fact.LEASED_TO_A, Fact.BYTES_ARRIVED, Fact.BYTES_MISSED);
    }
    if (name != Fate.KEPT) {
      clear(
          Fact.NAME_NOTED,
          Fact.NAME_SEEN,
          Fact.NAME_MISSED,
          Fact.NAME_ARRIVED,
          Fact.DELEGATED,
          Fact.ANSWER_STORED);
    }
  }

  private void apply(Event event, boolean answered) {
    switch (event) {
      case RENEW -> renew();
      case REPORT -> report(answered);
      case INHERIT -> inherit(answered);
      case CLAIM -> claim(answered);
      case SEND_NAME -> sendName(answered);
      case DROP_PAGES -> dropPages();
      case RELEASE -> release(answered);
      case TAKE_LEASE -> takeLease(answered);
      case CHECK_RELEASED -> checkReleased();
      case SEND_BYTES -> sendBytes(answered);
      case UNLOCK -> {
        lock = Fate.DONE;
        clear(Fact.LOCKED_BY_A);
      }
      case B_LOCKS -> {
        set(Fact.LOCKED_BY_B, Fact.LOCK_TAKEN);
        quietEnds = variant == NOTES_GRANTS ? 0 : quietEnds;
      }
      case B_UNLOCKS -> {
        clear(Fact.LOCKED_BY_B);
        quietEnds = variant == NOTES_GRANTS || variant == NO_NOTES ? quietEnds : 0;
      }
      case B_READS -> setIf(is(Fact.LOCKED_BY_B) && !is(Fact.BYTES_ARRIVED), Fact.BYTES_MISSED);
      case B_WRITES -> {
        writerToken = ++token;
        set(Fact.BYTES_OVERTAKEN);
      }
      case B_LISTS -> list();
      case B_REWRITES -> see(variant != REMOVES_WRITTEN);
      case B_REPLACES -> {
        set(Fact.NAME_OVERTAKEN);
        if (variant != KEEPS_DELEGATION) {
          clear(Fact.DELEGATED);
        }
      }
      case EXPIRE -> expire();
      case NEW_LEADER -> changeLeader();
      case NO_REPORT -> {
        if (variant != TIMED_GRACE) {
          // A dismissal: no reclaiming session can name this reclaim right.
          expire();
          reclaimRight++;
        }
        pause();
        clear(Fact.IN_GRACE);
        set(Fact.MAY_LOSE_ALL);
      }
      case CLEAR -> {
        reclaimRight++;
        clear(Fact.LOCKED_BY_A);
        set(Fact.MAY_LOSE_ALL, Fact.CLEARED_UNNOTICED);
      }
      case GIVE_UP -> lease.giveWay();
    }
  }

  private void list() {
    setIf(is(Fact.LOCKED_BY_B), Fact.NAME_MISSED);
    see(variant != OutageVariant.REMOVES_SEEN);
    if (variant == QUERY_CONFLICTS) {
      clear(Fact.DELEGATED);
    }
  }

  private void see(boolean noted) {
    if (is(Fact.DELEGATED) && !is(Fact.NAME_ARRIVED)) {
      set(Fact.NAME_SEEN);
      setIf(noted, Fact.NAME_NOTED);
    }
  }

  /** From now on A does not report the lease. If its session has expired, that was the end. */
  private void dropPages() {
    lease.onPagesDropped();
    if (is(Fact.OPEN)) {
      bytesEnd = LEASE_ENDS + token;
      seeEnd(bytesEnd);
    }
  }

  private void release(boolean answered) {
    clear(Fact.LEASED_TO_A);
    if (answered) {
      lease.onReleased();
    }
  }

  private void expire() {
    pause();
    clear(Fact.OPEN, Fact.IN_GRACE, Fact.LEASED_TO_A, Fact.LOCKED_BY_A);
    seeEnd(session);
    if (variant == NO_ANSWERS) {
      clear(Fact.ANSWER_STORED);
    }
  }

  private void changeLeader() {
    clear(Fact.KNOWS_TERM, Fact.LEASED_TO_A, Fact.LOCKED_BY_A);
    setIf(is(Fact.OPEN), Fact.IN_GRACE);
    setIf(is(Fact.SOMETHING_ENDED), Fact.MAY_LOSE_ALL);
    quietEnds = variant == UNSEEN_END ? -1 : 0;
  }

  private void renew() {
    clear(Fact.CLEARED_UNNOTICED);
    if (!is(Fact.OPEN)) {
      phase = Phase.ENDED;
      lease.onExpired(true);
      return;
    }
    if (ownReclaimRight != reclaimRight && variant != ADOPTS_TENURE) {
      loseAll();
    }
    ownReclaimRight = reclaimRight;
    set(Fact.KNOWS_TERM);
  }

  /** lockd believes a report in the grace period. Later, it only confirms what it knows. */
  private void report(boolean answered) {
    if (is(Fact.IN_GRACE)) {
      setIf(lock == Fate.KEPT, Fact.LOCKED_BY_A);
      setIf(lease.isReported(), Fact.LEASED_TO_A);
      clear(Fact.IN_GRACE, Fact.CLEARED_UNNOTICED);
    }
    if (answered) {
      phase = Phase.RUNNING;
      if (lock == Fate.KEPT && !is(Fact.LOCKED_BY_A)) {
        loseAll();
      }
      lease.onReported(is(Fact.LEASED_TO_A));
    }
  }

  private void inherit(boolean answered) {
    boolean inherits =
        (ownReclaimRight == reclaimRight || variant == ANY_TENURE_INHERITS)
            && (ownSession == session || variant != INHERITS_ONCE);
    session += is(Fact.OPEN) ? 0 : 1;
    set(Fact.OPEN);
    if (answered) {
      phase = Phase.CLAIMING;
      lockEnd = variant == NAMES_LATEST ? ownSession : lockEnd;
      ownSession = session;
      ownReclaimRight = reclaimRight;
      if (!inherits) {
        loseAll();
      }
    }
  }

  private void claim(boolean answered) {
    boolean matters = lock == Fate.KEPT || (name == Fate.KEPT && variant != UNCHECKED_NAMES);
    boolean accepted = !matters || isQuietSince(lockEnd);
    setIf(accepted && lock == Fate.KEPT, Fact.LOCKED_BY_A);
    if (!answered) {
      return;
    }
    phase = Phase.PAUSED;
    lockEnd = session;
    if (!accepted && variant == KEEPS_GUARDED_WORK) {
      lock = lose(lock);
    } else if (!accepted) {
      loseAll();
    }
  }

  private void sendName(boolean answered) {
    if (!is(Fact.ANSWER_STORED) && is(Fact.DELEGATED)) {
      checkArrival(Fact.NAME_OVERTAKEN, Fact.NAME_MISSED);
      forbid(
          is(Fact.NAME_SEEN) && !is(Fact.NAME_NOTED),
          "overwrites",
          "A removes a file on which B relies.");
      forbid(is(Fact.NAME_ARRIVED), "runs twice", "The log executes the removal again.");
      set(Fact.NAME_ARRIVED, Fact.ANSWER_STORED);
    }
    if (answered) {
      name = is(Fact.ANSWER_STORED) ? Fate.DONE : Fate.LOST;
    }
  }

  private void takeLease(boolean answered) {
    token++;
    set(Fact.LEASED_TO_A);
    // A variant lacks its rule because the grant misleads the product.
    int told =
        switch (variant) {
          case NO_WRITER_TOKEN -> 0;
          case FIRST_TOKEN -> writerToken > 0 ? token : 0;
          default -> writerToken;
        };
    if (answered) {
      lease.onOffered(token, told);
    }
  }

  private void checkReleased() {
    lease.onChecked(lock != Fate.DONE || isQuietSince(bytesEnd) || variant == UNCHECKED_BYTES);
    bytesEnd = session;
  }

  private void sendBytes(boolean answered) {
    checkArrival(Fact.BYTES_OVERTAKEN, Fact.BYTES_MISSED);
    set(Fact.BYTES_ARRIVED);
    writerToken = token;
    bytes = answered ? Fate.DONE : Fate.KEPT;
  }

  private void seeEnd(int end) {
    quietEnds |= 1 << end;
    set(Fact.SOMETHING_ENDED);
  }

  private boolean isQuietSince(int end) {
    return (quietEnds & (1 << end)) != 0 && (!is(Fact.LOCKED_BY_B) || variant == NOTES_GRANTS);
  }

  private void pause() {
    phase = phase == Phase.RUNNING ? Phase.PAUSED : phase;
    lease.onExpired(false);
  }

  private void loseAll() {
    lock = lose(lock);
    bytes = lose(bytes);
    name = lose(name);
  }

  private static Fate lose(Fate fate) {
    return fate == Fate.KEPT ? Fate.LOST : fate;
  }

  private void checkArrival(Fact overtaken, Fact missed) {
    forbid(is(overtaken), "overwrites", "The work of A undoes a later change of B.");
    forbid(
        is(missed) && !is(Fact.CLEARED_UNNOTICED),
        "arrives late",
        "B has held the lock, and has not seen what A did under it.");
  }

  /** A lock that was cleared by force guards nothing until its holder has renewed. */
  private void checkPromises() {
    forbid(
        phase == Phase.RUNNING
            && lock == Fate.KEPT
            && is(Fact.LOCK_TAKEN)
            && !is(Fact.CLEARED_UNNOTICED),
        "two holders",
        "A goes on under a lock that B has had meanwhile.");
    setIf(is(Fact.SOMETHING_ENDED) && is(Fact.LOCKED_BY_B), Fact.MAY_LOSE_ALL);
    boolean lost =
        lock == Fate.LOST
            || (bytes == Fate.LOST && !is(Fact.BYTES_OVERTAKEN))
            || (name == Fate.LOST && !is(Fact.NAME_OVERTAKEN));
    forbid(lost && !is(Fact.MAY_LOSE_ALL), "needless loss", "A has lost what nobody wanted.");
  }

  private void forbid(boolean happened, String kind, String message) {
    if (happened) {
      violations = List.of(new Violation(kind, message, true));
    }
  }

  private boolean is(Fact fact) {
    return facts.contains(fact);
  }

  private void set(Fact... some) {
    Collections.addAll(facts, some);
  }

  private void setIf(boolean condition, Fact fact) {
    if (condition) {
      facts.add(fact);
    }
  }

  private void clear(Fact... some) {
    List.of(some).forEach(facts::remove);
  }

  List<Violation> violations() {
    return violations;
  }

  @SuppressWarnings("EnumOrdinal") // A key lives only for one search.
  String key() {
    int bits = 0;
    for (Fact fact : facts) {
      bits |= 1 << fact.ordinal();
    }
    int[] own = {phase.ordinal(), lock.ordinal(), bytes.ordinal(), name.ordinal(), bits};
    int[] known = {ownSession, ownReclaimRight, lockEnd, bytesEnd};
    int[] master = {session, reclaimRight, token, writerToken, quietEnds};
    return Arrays.toString(own) + Arrays.toString(known) + Arrays.toString(master) + lease.key();
  }

  @Override
  public String toString() {
    return "%s: lock %s, bytes %s, removal %s, lease %s"
        .formatted(phase, lock, bytes, name, lease)
        .toLowerCase(Locale.ROOT);
  }
}
