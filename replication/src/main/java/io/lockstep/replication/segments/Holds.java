package io.lockstep.replication.segments;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.pages.Waiters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.FileWrites;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the lease of a large file for the calls that use its pieces. A hold is an operation of the
 * file's eager lock, so a recall waits for it. Holds that have the lease take turns in the order of
 * their start: one that is {@link Access#ALONE}, or any number of others.
 *
 * <p>For a moment, further calls may join a hold without the agent, so a stream changes no threads.
 *
 * <p>Confined to the replication agent, but for what says otherwise.
 */
final class Holds {
  private static final long JOIN_NS = TimeUnit.MILLISECONDS.toNanos(10);

  enum Access {
    /** Reads any pieces. */
    READ,
    /** Also writes one segment. */
    WRITE,
    /** Changes several pieces, or the layout. The buffer of the head is empty and closed. */
    ALONE
  }

  private final FileWrites head;
  private final MountSession session;
  private final ArrayDeque<Hold> waiting = new ArrayDeque<>(1);
  private int running;
  private boolean alone;

  /** How often the lease was wanted. A hold from before the last time cannot be joined. */
  private long wants;

  private volatile @Nullable Hold joinable;

  Holds(FileWrites head) {
    this.head = head;
    this.session = head.shared().session();
  }

  /** By a caller's thread, which keeps these pages locked. */
  Hold enter(Access access, Range pages) throws Outcome {
    Hold shared = joinable;
    if (shared != null
        && access.compareTo(shared.access) <= 0
        && shared.isValid()
        && (access != Access.READ || head.pages().storable().admitsRead())
        && shared.tryJoin()) {
      return shared;
    }
    head.firstLease().await();
    Hold hold = new Hold(access, pages);
    hold.announceWait(head.pages().waiters());
    session.run(() -> head.lease().arrive(hold));
    session.await(hold.result);
    return hold;
  }

  /** Whether the lease is held, and no call is changing the layout. */
  boolean admitsReads() {
    FileLease.ReadGrant held = head.lease().readable();
    return !alone && held != null && isTrusted(held);
  }

  private boolean isTrusted(FileLease.ReadGrant held) {
    return knowsSize() && !head.lease().isBroken(held.epoch());
  }

  private boolean knowsSize() {
    return session.isLeaseValid() && !head.buffer().isSizeLeftToMembers();
  }

  void onWanted() {
    wants++;
    offer(null);
  }

  private void offer(@Nullable Hold next) {
    Hold former = joinable;
    joinable = next;
    if (former != null) {
      former.close();
    }
  }

  private void pump() {
    while (!waiting.isEmpty()
        && !alone
        && (running == 0 || waiting.peek().access != Access.ALONE)) {
      Hold hold = waiting.poll();
      running++;
      alone = hold.access == Access.ALONE;
      if (!alone && hold.wantsAtStart == wants && hold.tryJoin()) {
        offer(hold);
        session.schedule(
            JOIN_NS,
            () -> {
              if (joinable == hold) {
                offer(null);
              }
            });
      }
      if (!hold.result.complete(null)) {
        hold.close();
      }
    }
  }

  /** Any thread may use a hold that it has entered, and closes it once. */
  final class Hold extends LockOp<Void> implements AutoCloseable {
    private final Access access;
    private final Range pages;
    private final AtomicInteger users = new AtomicInteger(1);
    private volatile LockEffect.Start started;
    private long wantsAtStart;

    private Hold(Access access, Range pages) {
      super(
          access == Access.READ ? Kind.READ : Kind.HOLD,
          access == Access.ALONE ? Range.ALL : Range.NONE,
          session.operationDeadlineNs());
      this.access = access;
      this.pages = pages;
    }

    @Override
    protected void onSuspended(Waiters waiters) {
      announceWait(waiters);
    }

    private void announceWait(Waiters waiters) {
      if (!pages.isEmpty()) {
        if (access == Access.READ) {
          waiters.addRead(this, pages);
        } else {
          waiters.addWrite(this, pages);
        }
      }
    }

    @Override
    protected boolean bypassesBuffer() {
      return access == Access.ALONE;
    }

    @Override
    public void start(LockEffect.Start start) {
      if (access == Access.ALONE) {
        onWanted();
      }
      started = start;
      wantsAtStart = wants;
      waiting.add(this);
      // Later, because the lease shows a grant to other threads only after its effects.
      session.run(Holds.this::pump);
    }

    private boolean tryJoin() {
      return users.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
    }

    /** Whether the layout, map and size that this mount knows are still right. */
    boolean isValid() {
      FileLease.ReadGrant held = held();
      return held != null && isTrusted(held);
    }

    /**
     * The same for a change that has begun. After an orderly restart of the members, it may finish,
     * as buffered writes do: they have lost nothing, and lockd waits for this hold (P3).
     */
    boolean mayFinish() {
      if (session.keepsWork()) {
        // Its steps wait while the lease is suspended (P33).
        return users.get() > 0
            && head.lease().suspension().carries(started.lease())
            && !head.buffer().isSizeLeftToMembers();
      }
      FileLease.ReadGrant held = held();
      return held != null && knowsSize() && !head.lease().isBrokenWithLoss(held.epoch());
    }

    private FileLease.@Nullable ReadGrant held() {
      FileLease.ReadGrant held = head.lease().readable();
      return users.get() > 0 && held != null && held.lease() == started.lease() ? held : null;
    }

    /** Whether other sessions have waited too long for this hold. */
    boolean isOverdue() {
      return head.lease().demand().isOverdue(started.lease());
    }

    /** On the agent. Starts an operation on the head, even while the lease is being recalled. */
    void run(LockOp<?> op) {
      head.lease().arriveUnder(this, started, op);
    }

    @Override
    public void close() {
      if (users.decrementAndGet() == 0) {
        session.run(this::end);
      }
    }

    private void end() {
      running--;
      alone = false;
      head.lease().finish(this, Result.OK);
      pump();
    }
  }
}
