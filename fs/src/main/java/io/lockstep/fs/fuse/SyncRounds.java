package io.lockstep.fs.fuse;

import io.lockstep.core.DaemonThreads;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.replication.session.Waits;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Syncs a mount for its {@link SyncDevice}, and decides how long the kernel waits for that (P57).
 * Each <i>round</i> is one sync, on a thread of its own. A round that the kernel no longer waits
 * for goes on. So all syncs in one outage share its 60 s, and the first one after it waits again.
 *
 * <p>Confined to the thread of the device, but for {@link #onServing} and {@link #close}.
 */
final class SyncRounds implements AutoCloseable {
  /** How long a round may make no progress before sync(2) returns without it. */
  static final long PATIENCE_NS = TimeUnit.SECONDS.toNanos(60);

  /** The same for umount(2). The process goes on writing after it. */
  static final long UNMOUNTED_NS = TimeUnit.SECONDS.toNanos(2);

  /** Each wait lasts at least so long, because the outage may just have ended. */
  static final long WAIT_MIN_NS = TimeUnit.SECONDS.toNanos(1);

  private static final Logger LOG = LoggerFactory.getLogger(SyncRounds.class);
  private static final long LOOK_NS = TimeUnit.MILLISECONDS.toNanos(250);

  /** What has become of the changes that the mount had answered. */
  enum Verdict {
    /** All are durable. */
    DURABLE,
    /** The cluster has not answered in time. The mount still has them. */
    LATE,
    /** Some may be lost. */
    FAILED
  }

  /** Makes all changes durable that the mount has answered. */
  interface Sync {
    void run() throws Outcome;
  }

  private final LongSupplier clock;
  private final Waits waits;
  private final BooleanSupplier mounted;
  private final CompletableFuture<Sync> sync = new CompletableFuture<>();

  /** The round whose verdict has not been taken. */
  private @Nullable CompletableFuture<Verdict> round;

  private boolean owesFailure;
  private volatile long progressNs;
  private volatile boolean closed;

  SyncRounds(LongSupplier clock, Waits waits, BooleanSupplier mounted) {
    this.clock = clock;
    this.waits = waits;
    this.mounted = mounted;
  }

  /** Rounds wait for this call: a successor may not have found a master yet. */
  void onServing(Sync mount) {
    sync.complete(mount);
  }

  /** Waits for a round that begins after this call has begun. */
  Verdict run() {
    if (round != null) {
      await();
    }
    if (round != null) {
      return Verdict.LATE;
    }
    Verdict verdict = runNext();
    if (verdict == Verdict.FAILED) {
      // It may have stopped at a loss. sync(2) hides that, so all else has to be durable.
      verdict = runNext();
    }
    boolean reports = owesFailure;
    owesFailure = false;
    return reports ? Verdict.FAILED : verdict;
  }

  private Verdict runNext() {
    CompletableFuture<Verdict> next = new CompletableFuture<>();
    round = next;
    progressNs = clock.getAsLong();
    DaemonThreads.start("sync-round", () -> next.complete(syncOnce()));
    return await();
  }

  private Verdict await() {
    long startNs = clock.getAsLong();
    while (!round.isDone()) {
      long nowNs = clock.getAsLong();
      long patienceNs = mounted.getAsBoolean() ? PATIENCE_NS : UNMOUNTED_NS;
      if (nowNs - progressNs >= patienceNs && nowNs - startNs >= WAIT_MIN_NS) {
        return Verdict.LATE;
      }
      waits.await(round, LOOK_NS);
    }
    Verdict verdict = round.join();
    round = null;
    owesFailure |= verdict == Verdict.FAILED;
    return verdict;
  }

  private Verdict syncOnce() {
    Sync mount = sync.join();
    // With a slot, it waits like the call of a program. But the mount's log must not count it as
    // one, since most rounds are for the kernel's own write-back.
    new OperationLog()
        .enlist(this::look)
        .begin(OperationLog.Kind.FSYNCDIR, 0, 0, clock.getAsLong());
    try {
      mount.run();
      return Verdict.DURABLE;
    } catch (Outcome e) {
      LOG.info("the mount is not synced: {}", e.getMessage());
      return e.code() == ErrorCode.TIMED_OUT ? Verdict.LATE : Verdict.FAILED;
    } catch (RuntimeException e) {
      LOG.error("the mount is not synced", e);
      return Verdict.FAILED;
    }
  }

  /** Runs on the thread of a round while that waits. Returns whether it has to give up. */
  private boolean look() {
    progressNs = OperationLog.progressNs();
    return closed;
  }

  @Override
  public void close() {
    closed = true;
    sync.complete(() -> {
      throw new Outcome(ErrorCode.TIMED_OUT, "it has ended");
    });
  }
}
