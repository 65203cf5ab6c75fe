package io.lockstep.fs.calls;

import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.RetryPause;
import io.lockstep.fs.behind.Backlog;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to the master, with the deadline of one operation. A request that met another
 * change, or a closed replica set, was not executed. It is sent again as a new request, with
 * growing pauses, until the deadline. The {@link MasterPort} repeats after other failures. A
 * question waits for the changes that this mount has answered itself, if they concern it (P18).
 * Immutable.
 */
public final class MasterCalls {
  private static final long PAUSE_MIN_NS = TimeUnit.MILLISECONDS.toNanos(1);
  private static final long PAUSE_MAX_NS = TimeUnit.MILLISECONDS.toNanos(100);

  private final MasterPort master;
  private final Threads threads;
  private final long operationNs;

  /** Null if the mount answers no change itself. */
  private final @Nullable ChangeQueue queue;

  public MasterCalls(
      MasterPort master, Threads threads, long operationNs, @Nullable ChangeQueue queue) {
    this.queue = queue;
    this.master = master;
    this.threads = threads;
    this.operationNs = operationNs;
  }

  public Reply ask(Request request) throws Outcome {
    return Replies.orThrow(askAny(request));
  }

  /** Like {@link #ask}, but a final refusal is returned as a reply, not thrown. */
  public Reply askAny(Request request) throws Outcome {
    Backlog backlog = backlog();
    if (!backlog.concerns(request)) {
      Reply reply = askNow(request);
      if (!backlog.outdates(reply)) {
        return reply;
      }
    }
    awaitChanges(false);
    return askNow(request);
  }

  /** The changes that this mount has answered, and the master may lack. */
  public Backlog backlog() {
    return queue == null ? Backlog.NONE : queue.backlog();
  }

  /** Whether the master lacks changes that this mount has answered. */
  public boolean hasBacklog() {
    return queue != null && !queue.backlog().isEmpty();
  }

  /**
   * Like {@link #askAny}, for a guess. The operation goes on without it, unless its time is over.
   */
  public Reply askAhead(Request request) throws Outcome {
    Reply reply = askAny(request);
    return Replies.code(reply) == ErrorCode.TIMED_OUT ? Replies.orThrow(reply) : reply;
  }

  private Reply askNow(Request request) throws Outcome {
    return call(timeoutNs -> {
      Reply reply = master.askAny(request, timeoutNs);
      return passes(Replies.code(reply)) ? Replies.orThrow(reply) : reply;
    });
  }

  /**
   * Waits until the master has the changes that this mount has answered so far.
   *
   * @param relies whether the caller builds on them, so that it fails if they are lost
   */
  public void awaitChanges(boolean relies) throws Outcome {
    if (queue != null && !await(queue.beforeRequest(relies)) && relies) {
      throw new Outcome(ErrorCode.IO_ERROR, "earlier changes are lost");
    }
  }

  private boolean await(CompletableFuture<Boolean> changes) throws Outcome {
    OperationLog.phase("master");
    if (!changes.isDone() && !threads.waits().awaitCluster(changes, leftNs())) {
      throw new Outcome(ErrorCode.TIMED_OUT, "the master has not taken earlier changes yet");
    }
    return changes.join();
  }

  /** Does not wait for earlier changes: see {@link #awaitChanges}. */
  public Reply mutate(Request.Builder request) throws Outcome {
    return call(timeoutNs -> master.mutate(request, timeoutNs));
  }

  /** The deadline of the calling thread's operation, or of one that begins now. */
  public long deadlineNs() {
    return clock().nowNs() + leftNs();
  }

  /** How long the operation of the calling thread may still last. */
  public long leftNs() {
    return threads.waits().leftNs(operationNs);
  }

  public Clock clock() {
    return threads.clock();
  }

  public Threads threads() {
    return threads;
  }

  private interface Call {
    Reply within(long timeoutNs) throws Outcome;
  }

  private Reply call(Call call) throws Outcome {
    OperationLog.phase("master");
    long leftNs = leftNs();
    long deadlineNs = clock().nowNs() + leftNs;
    RetryPause pauses = new RetryPause(PAUSE_MIN_NS, PAUSE_MAX_NS);
    while (true) {
      long pauseNs = pauses.nextNs();
      try {
        Reply reply = call.within(leftNs);
        OperationLog.phase("vfs");
        return reply;
      } catch (Outcome refusal) {
        leftNs = deadlineNs - clock().nowNs() - pauseNs;
        if (!passes(refusal.code()) || leftNs <= 0) {
          throw refusal;
        }
      }
      if (!threads.waits().tryPause(pauseNs)) {
        throw new Outcome(ErrorCode.TIMED_OUT, "the call was given up");
      }
    }
  }

  private static boolean passes(ErrorCode code) {
    return code == ErrorCode.CONFLICT || code == ErrorCode.SET_CLOSED;
  }

  /** As {@link MasterPort#isSilent}. */
  public boolean isSilent() {
    return master.isSilent();
  }

  /** As {@link MasterPort#level}. */
  public int level() {
    return master.level();
  }
}
