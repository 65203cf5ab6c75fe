package io.lockstep.storage.server.disk;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.store.DbBatch;
import java.io.IOException;

/**
 * One operation on an object, in two steps around the agent's group commit. The first step decides,
 * and puts into the batch what must be durable first. The second executes and answers, once the
 * batch is durable (I5). Confined to one disk agent once it is submitted.
 */
public abstract class DiskOperation {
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
