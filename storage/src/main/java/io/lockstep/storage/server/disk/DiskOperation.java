package io.lockstep.storage.server.disk;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.store.Prefetch;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One operation on an object, in two steps around the agent's group commit. The first step decides,
 * and puts into the batch what must be durable first. The second executes and answers, once the
 * batch is durable (I5). Confined to one disk agent once it is submitted.
 */
public abstract class DiskOperation {
  /** A prefetch that has found no thread for so long is skipped. */
  private static final long FETCH_NS = TimeUnit.MINUTES.toNanos(1);

  /** Whose share of the inbox this takes; null if it takes none. Guarded by the inbox's lock. */
  @Nullable String inboxParty;

  /** The offsets that were fetched. The kernel may have dropped the bytes since, or not tell. */
  private final List<Long> fetched = new ArrayList<>(0);

  /**
   * Returns true if these bytes must come from the disk. Another thread then waits for that, and
   * the operation is decided again afterwards (I16).
   */
  public final boolean awaitsBytes(DiskAgent agent, StoredObject object, long offset, long length) {
    return length != 0 && awaitsBytes(agent, object, List.of(new Range(offset, offset + length)));
  }

  /** The same for several ranges, in rising order. */
  public final boolean awaitsBytes(DiskAgent agent, StoredObject object, List<Range> ranges) {
    if (ranges.isEmpty() || fetched.contains(ranges.getFirst().offset())) {
      return false;
    }
    object.audit().maybeForgetBadBlocks(agent.nowNs());
    Prefetch prefetch = Prefetch.ofUncached(agent.table(), object, ranges);
    if (prefetch == null) {
      return false;
    }
    Runnable resume = () -> agent.resume(this);
    if (agent.fetches().tryFollow(prefetch, resume)) {
      return true;
    }
    fetched.add(ranges.getFirst().offset());
    return agent.fetches().tryStart(prefetch, deadlineNs(agent.nowNs()), resume);
  }

  /** After this time, nobody waits for the operation. */
  protected long deadlineNs(long nowNs) {
    return nowNs + FETCH_NS;
  }

  /** On any thread. False if {@link #tryWithoutDisk} is not worth a try. */
  public boolean mayNeedNoDisk() {
    return false;
  }

  /**
   * Does all of {@link #onDecide} if that needs neither the disk nor the database, so that any
   * thread may run it for the agent. False if the operation has yet to be decided.
   */
  public boolean tryWithoutDisk(DiskAgent agent) {
    return false;
  }

  /**
   * Decides. Returns true if {@link #onCommitted} must be called. Returns false if the operation is
   * answered already, or waits and will be submitted again.
   */
  public abstract boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome;

  /** Executes the operation; the batch is durable. */
  public void onCommitted(DiskAgent agent) throws IOException, Outcome {}

  /** Answers an operation that was not executed, or only in part, and releases what it holds. */
  public abstract void onFailed(ErrorCode code, String message);
}
