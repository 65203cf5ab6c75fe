package io.lockstep.fs.locks;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.Shortcuts;
import io.lockstep.fs.locks.LockOperation.State;
import io.lockstep.fs.locks.LockSpec.Whose;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.SessionEvents;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.KeptLocks;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.LockSettled;
import io.lockstep.wire.message.LocksLost;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetEpoch;
import io.lockstep.wire.message.SetLockReply;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongToIntFunction;

/**
 * Sets and releases fcntl and flock locks at lockd, for the applications of one mount.
 *
 * <p>No thread waits here: callers get a callback. A blocking request has no time limit, and the
 * mount repeats it every few seconds. The wait ends when the lock is granted, by an interrupt, when
 * the owner closes its descriptor, or with the session. An interrupted operation is answered when
 * lockd has said whether the lock was granted before.
 *
 * <p>{@link LockSession} decides for how long the locks hold. The descriptors of lost ones fail.
 *
 * <p>Confined to its agent, but for {@link #set}, {@link #drop}, {@link #close}, {@link
 * #descriptorClosed}, {@link #test}, {@link #interrupt}, {@link #mayHold} and {@link #isUsed},
 * which any thread may call.
 */
public final class FileLocks implements SessionEvents {
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /**
   * A waiting request is repeated after this, because lockd's push that ends the wait may get lost.
   */
  private static final long REPEAT_NS = TimeUnit.SECONDS.toNanos(2);

  private final Agent agent;
  private final Times times;
  private final BooleanSupplier hard;
  private final LockSession session;
  private final LockQuestions questions;
  private final HeldLocks held = new HeldLocks();
  private final AbandonedLocks abandoned;
  private final LockRequests requests;
  private final DelegatedLocks delegated;
  private volatile LongToIntFunction userOf = _ -> 0;

  /**
   * @param lockd the connection to the leading master; it repeats what gets lost
   */
  public FileLocks(Peer lockd, Agent agent, Times times, LockDelegationRules rules) {
    this(lockd, agent, times, rules, () -> false, () -> false);
  }

  /**
   * @param hard whether requests wait for lockd without a deadline
   * @param reclaimable whether the locks outlast an outage (P32)
   */
  public FileLocks(
      Peer lockd,
      Agent agent,
      Times times,
      LockDelegationRules rules,
      BooleanSupplier hard,
      BooleanSupplier reclaimable) {
    this.hard = hard;
    this.agent = agent;
    this.times = times;
    this.questions = new LockQuestions(lockd, agent, times);
    this.abandoned = new AbandonedLocks(held, this::release);
    this.requests = new LockRequests(lockd, agent, times, this::onAnswer);
    this.delegated = new DelegatedLocks(lockd, agent, times, held, rules);
    this.session =
        new LockSession(
            lockd,
            agent,
            times,
            reclaimable,
            new LockSession.Parts(held, abandoned, requests, delegated, this::failAll));
    agent.deliver(this::tick);
  }

  /**
   * Sets the listener for descriptors whose locks are lost. It is called on the agent. Set it
   * before the first use.
   */
  public void onLost(Consumer<Collection<Long>> listener) {
    abandoned.onLost(listener);
  }

  /** Sets what finds the uid of a handle. Each uid gets a share of the locks. */
  public void findUsersBy(LongToIntFunction finder) {
    userOf = finder;
  }

  /** Sets a further listener, for each descriptor that has lost an exclusive lock. */
  public void onExclusiveLost(LongConsumer listener) {
    abandoned.onExclusiveLost(listener);
  }

  /**
   * Begins with the locks of an earlier process of the mount (P17). Call this before the first
   * event of the session.
   *
   * @param journal gets the locks of an owner after each change, on the agent: a new lock before
   *     the application has it, a release before lockd knows of it
   * @return completes when lockd has taken or refused each of them
   */
  public CompletableFuture<Void> inherit(List<KeptLocks> inherited, Consumer<KeptLocks> journal) {
    allow(Shortcuts.NONE);
    agent.deliver(() -> {
      held.inherit(inherited, userOf, journal, agent);
      session.onTakenOver();
    });
    return session.reported();
  }

  /** Sets whether locks may be delegated. After {@link #inherit}, none are until then. */
  public void allow(Shortcuts allowed) {
    delegated.allow(allowed);
  }

  /** By any thread. Whether this mount may hold locks that lockd does not know. */
  public boolean hasDelegations() {
    return delegated.coversAny();
  }

  public LockSession session() {
    return session;
  }

  // ---- by any thread

  /**
   * Locks or unlocks.
   *
   * @param action LOCK_READ, LOCK_WRITE or UNLOCK
   * @param blocking wait until it can be locked
   * @param handle the descriptor that fails if the lock gets lost
   * @param done called once, on the agent: OK, WOULD_BLOCK, DEADLOCK, INTERRUPTED, NO_LOCKS, or
   *     IO_ERROR with nothing locked
   */
  public LockOperation set(
      LockSpec spec, LockAction action, boolean blocking, long handle, Consumer<ErrorCode> done) {
    held.use(spec.key());
    if (action == LockAction.LOCK_READ || action == LockAction.LOCK_WRITE) {
      held.useHandle(handle, spec.inode());
    }
    long deadlineNs =
        blocking || hard.getAsBoolean() ? Long.MAX_VALUE : nowNs() + times.operationNs();
    LockOperation operation = new LockOperation(spec, action, blocking, handle, deadlineNs, done);
    operation.user = userOf.applyAsInt(handle);
    agent.deliver(() -> begin(operation));
    return operation;
  }

  /** The owner closes the file. Releases all its locks there, and ends its waiting requests. */
  public LockOperation drop(long inode, boolean flock, long owner, Consumer<ErrorCode> done) {
    LockSpec all = LockSpec.all(new Whose(inode, flock, owner));
    return set(all, LockAction.DROP_LOCKS, false, 0, done);
  }

  /**
   * The last descriptor of an open file is closed. Releases what was locked through that file
   * alone: its flock, and its fcntl locks of open file descriptions, which no process owns.
   */
  public void close(long handle, Consumer<ErrorCode> done) {
    agent.deliver(() -> {
      List<Whose> orphans = held.close(handle);
      int[] left = {orphans.size()};
      for (Whose key : orphans) {
        Runnable released = abandoned.holdBackLocks(key);
        drop(
            key.inode(),
            key.flock(),
            key.owner(),
            code -> {
              released.run();
              left[0]--;
              if (left[0] == 0) {
                done.accept(code);
              }
            });
      }
      if (orphans.isEmpty()) {
        done.accept(ErrorCode.OK);
      }
    });
  }

  /**
   * Tells lockd that a descriptor of an open file is closed. If it is the last one, {@link #close}
   * follows, but only after close(2) has returned. Because lockd knows, others wait for that
   * instead of failing.
   *
   * @param done called once, on any thread, when lockd knows
   */
  public void descriptorClosed(long handle, Consumer<ErrorCode> done) {
    agent.deliver(() -> {
      List<Whose> owners = held.lockedThrough(handle);
      if (owners.isEmpty()) {
        done.accept(ErrorCode.OK);
      } else {
        questions.descriptorClosed(owners, done);
      }
    });
  }

  /** False if no lock was asked for through this open file. */
  public boolean isUsed(long handle) {
    return held.isUsed(handle);
  }

  /** False if this owner surely has no lock on this file and asks for none. */
  public boolean mayHold(long inode, boolean flock, long owner) {
    return held.mayHold(new Whose(inode, flock, owner));
  }

  /**
   * Ends a wait. The operation is answered INTERRUPTED, or OK if the lock was granted before, or
   * IO_ERROR if lockd does not say which within the time of an operation. With a reclaim right, it
   * waits for lockd, because giving up costs the owner its locks.
   */
  public void interrupt(LockOperation operation) {
    agent.deliver(() -> {
      if (operation.id == 0) {
        operation.interrupted = true;
      } else if (operation.isLock() && !operation.isDone()) {
        if (!session.hasReclaimRight()) {
          operation.deadlineNs = Math.min(operation.deadlineNs, nowNs() + times.operationNs());
        }
        requests.cancel(operation);
      }
    });
  }

  /**
   * Finds a lock that conflicts with this one, for F_GETLK. With {@code UNLOCK}, finds a lock of
   * the owner itself, as F_OFD_GETLK does.
   *
   * @param onFound called on a thread of the transport, with the conflicting lock or null
   */
  public void test(LockSpec spec, LockAction action, BiConsumer<ErrorCode, FileLockRow> onFound) {
    test(spec, action, () -> true, onFound);
  }

  /** The same. A hard mount asks until lockd answers, or the answer is no longer wanted. */
  public void test(
      LockSpec spec,
      LockAction action,
      BooleanSupplier wanted,
      BiConsumer<ErrorCode, FileLockRow> onFound) {
    if (action == LockAction.UNLOCK) {
      agent.deliver(() -> onFound.accept(ErrorCode.OK, held.find(spec)));
    } else {
      questions.test(
          spec,
          action,
          (code, found) -> {
            if (LockRequests.isTemporary(code) && hard.getAsBoolean() && wanted.getAsBoolean()) {
              agent.schedule(RETRY_NS, () -> test(spec, action, wanted, onFound));
            } else {
              onFound.accept(code, found);
            }
          });
    }
  }

  /** Whether locks were lost with the session since this time. Any thread may ask. */
  public boolean hasLostSince(long sinceNs) {
    return session.hasLostSince(sinceNs);
  }

  /** Counts held locks and open operations, for diagnosis. {@code then} runs on the agent. */
  public void counters(Consumer<Map<String, Long>> then) {
    agent.deliver(() ->
        then.accept(
            Map.of(
                "file_locks_held",
                (long) held.size(),
                "file_lock_operations_delegated",
                delegated.executed(),
                "file_lock_operations",
                (long) requests.size())));
  }

  // ---- an operation

  private void begin(LockOperation operation) {
    if (operation.interrupted && operation.isLock()) {
      answer(operation, ErrorCode.INTERRUPTED);
    } else if (!session.isValid()
        && operation.isLock()
        && (hard.getAsBoolean() || operation.sessionWaitNs < times.operationNs())) {
      operation.sessionWaitNs += RETRY_NS / 10;
      beginLater(operation);
    } else if (!session.isValid() && !session.hasReclaimRight()) {
      answer(operation, ErrorCode.IO_ERROR);

    } else if (operation.isLock() && abandoned.isReleasing(operation.spec.key())) {
      abandoned.afterRelease(operation.spec.key(), () -> agent.deliver(() -> begin(operation)));
    } else {
      execute(operation);
    }
  }

  private void execute(LockOperation operation) {
    if (!held.hasRoom(operation)) {
      answer(operation, ErrorCode.NO_LOCKS);
      return;
    }
    if (operation.mayTake()) {
      session.onReleasing(operation.spec);
    }
    if (delegated.tryExecute(operation)) {
      answer(operation, ErrorCode.OK);
    } else if (!requests.hasRoom(operation)) {
      answer(operation, ErrorCode.NO_LOCKS);
    } else {
      requests.add(operation);
      operation.since = session.newest().before(operation.id);
      held.begin(operation);
      delegated.onSending(operation, requests);
      requests.begin(operation);
    }
  }

  private void beginLater(LockOperation operation) {
    if (nowNs() >= operation.deadlineNs) {
      answer(operation, ErrorCode.IO_ERROR);
    } else {
      agent.schedule(RETRY_NS / 10, () -> begin(operation));
    }
  }

  private void onAnswer(LockOperation operation, Reply reply) {
    ErrorCode code = Replies.code(reply);
    SetLockReply body = reply.getSetLock();
    LockdPosition at = session.seen(body.getLockdTerm(), body.getPosition());
    boolean former = body.getLockdTerm() != 0 && body.getLockdTerm() < session.term();
    boolean paused =
        session.hasReclaimRight() && (code == ErrorCode.SESSION_ENDED || !session.isValid());
    if (LockRequests.isTemporary(code) || former || paused) {
      requests.again(operation, RETRY_NS);
    } else if (code.isOk() && body.getWaiting()) {
      operation.state = State.WAITING;
      held.onQueued(operation, at);
      loseShared(operation);
      requests.again(operation, operation.blocking ? REPEAT_NS : RETRY_NS);
    } else {
      settle(operation, code == ErrorCode.SESSION_ENDED ? ErrorCode.IO_ERROR : code, at);
      if (body.getDelegated() && at.term() == session.term() && !session.isReporting()) {
        delegated.onGranted(operation, at);
      }
    }
  }

  /** The outcome of the operation is unknown, so its owner's locks on that file are given up. */
  private void giveUp(LockOperation operation) {
    abandoned.add(operation.spec.key());
    settle(operation, ErrorCode.IO_ERROR, session.newest());
    abandoned.release();
  }

  private void settle(LockOperation operation, ErrorCode code, LockdPosition at) {
    requests.remove(operation);
    if (code.isOk()) {
      if (!held.onExecuted(operation, at)) {
        abandoned.tellLost(Set.of(operation.handle));
      }
    } else {
      held.onEnded(operation);
      loseShared(operation);
    }
    answer(operation, code);
    if (!code.isOk() && operation.isLock() && operation.spec.flock()) {
      forgetReplaced(operation.spec.key());
    }
  }

  /**
   * Gives up the owner's locks if a new lockd knows one of them as shared, though this operation,
   * which was to make it shared, was not executed.
   */
  private void loseShared(LockOperation operation) {
    if (operation.hasShared) {
      operation.hasShared = false;
      abandoned.release(operation.spec.key());
    }
  }

  /**
   * Releases the former flock of an owner that failed to replace it, as Linux does. lockd may have
   * released it already.
   */
  private void forgetReplaced(Whose key) {
    if (held.mayHold(key)) {
      held.forget(key);
      abandoned.beginRelease(key);
    }
  }

  private void answer(LockOperation operation, ErrorCode code) {
    held.unuse(operation.spec.key());
    operation.done(code);
  }

  private void release(Whose key, Runnable then) {
    drop(key.inode(), key.flock(), key.owner(), _ -> then.run());
  }

  // ---- what lockd says by itself

  @Override
  public void onPush(Push push) {
    agent.deliver(() -> {
      switch (push.getBodyCase()) {
        case LOCK_SETTLED -> onSettled(push.getLockSettled());
        case RECALL_LOCKS -> delegated.onRecall(push.getRecallLocks());
        case LOCKS_LOST -> onLocksLost(push.getLocksLost());
        default -> {}
      }
    });
  }

  private void onSettled(LockSettled settled) {
    LockOperation operation = requests.operation(settled.getOperation());
    if (operation != null && settled.getLockdTerm() >= session.term() && !session.isReporting()) {
      LockdPosition at = session.seen(settled.getLockdTerm(), settled.getPosition());
      if (!session.mayBeOutdated(at)) {
        settle(operation, ErrorCode.ofNumber(settled.getCode()), at);
      }
    }
  }

  private void onLocksLost(LocksLost lost) {
    Whose key = new Whose(lost.getInode(), lost.getFlock(), lost.getOwner());
    LockdPosition at = session.seen(lost.getLockdTerm(), lost.getPosition());
    // This mount may have reported to a newer lockd what the former one had taken.
    boolean former = lost.getLockdTerm() < session.term();
    if (former || held.isLockedBehind(key, at)) {
      // The descriptors fail from here on, so what lockd still counts as locked is of no use.
      abandoned.release(key);
    } else {
      abandoned.lose(key, () -> held.onTaken(key, at));
    }
  }

  // ---- session

  @Override
  public void onRenewed(long sentNs, long term, List<SetEpoch> epochs) {
    agent.deliver(() -> session.onRenewed(sentNs, term));
  }

  @Override
  public void onSessionEnded(String reason) {
    agent.deliver(session::onEnded);
  }

  /** A new session, opened at this time, replaces one that ended. It has no locks. */
  public void onSessionReopened(long openedNs) {
    agent.deliver(() -> session.onReopened(openedNs));
  }

  private void tick() {
    session.onTick();
    // Not with an answer: while the requests are paused, none comes.
    for (LockOperation operation : requests.all()) {
      if (nowNs() >= operation.deadlineNs) {
        giveUp(operation);
      }
    }
    agent.schedule(TICK_NS, this::tick);
  }

  private void failAll() {
    for (LockOperation operation : requests.all()) {
      abandoned.add(operation.spec.key());
      requests.remove(operation);
      held.onEnded(operation);
      answer(operation, ErrorCode.IO_ERROR);
    }
  }

  private long nowNs() {
    return agent.clock().nowNs();
  }
}
