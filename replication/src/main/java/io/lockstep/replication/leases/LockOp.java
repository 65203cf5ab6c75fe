package io.lockstep.replication.leases;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.pages.Waiters;
import java.util.concurrent.CompletableFuture;

/**
 * An operation under the eager lock of a file. The lock either starts it once, and it finishes by
 * itself, or fails it. Confined to the replication agent.
 *
 * @param <T> what the caller gets
 */
public abstract class LockOp<T> {
  /**
   * Its number among the operations on the file. Set when it arrives; 0 for a read under another
   * one.
   */
  long tx;

  /** Whether it is a part of another operation. The next field: whether it has started. */
  boolean part;

  boolean running;

  /** Whether it is a read that needs the exclusive lease (P60). Set when it arrives. */
  boolean fills;

  final Kind kind;
  final Range range;
  final long deadlineNs;

  /** Completed exceptionally with an {@link Outcome} only. */
  public final CompletableFuture<T> result = new CompletableFuture<>();

  public LockOp(Kind kind, Range range, long deadlineNs) {
    this.kind = kind;
    this.range = range;
    this.deadlineNs = deadlineNs;
  }

  /** Its kind for the eager lock. */
  Kind lockKind() {
    return fills ? Kind.FILL : kind;
  }

  /** The operation runs now. It ends with {@link FileLease#finish}. */
  public abstract void start(LockEffect.Start start);

  /** Whether the members must have received the buffered writes before it runs. */
  protected boolean bypassesBuffer() {
    return kind != Kind.READ;
  }

  /** Whether a call, or accepted bytes, would fail if the lease were lost while it runs. */
  protected boolean isChange() {
    return kind != Kind.READ;
  }

  /** The lease is suspended while it runs. Adds itself if its caller keeps pages locked. */
  protected void onSuspended(Waiters waiters) {}

  /** Whether a program may write because of what this read returns. */
  boolean mayPrecedeWrite() {
    return true;
  }

  /** The operation does not run. */
  public void fail(ErrorCode code) {
    fail(code, "");
  }

  public final void fail(ErrorCode code, String message) {
    result.completeExceptionally(new Outcome(code, message));
  }
}
