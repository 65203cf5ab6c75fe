package io.lockstep.storage.server.objects;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.OccupiedBlocks;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SyncObjectsReply;
import org.jspecify.annotations.Nullable;

/**
 * Collects the outcomes of a request that names many objects, and answers when the last is known.
 * The {@link SyncObjectsReply} names the objects that failed. Guarded by its own lock.
 */
public final class BatchReply {
  private final Replica replica;
  private final Responder responder;
  private final boolean failWhole;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final SyncObjectsReply.Builder body = SyncObjectsReply.newBuilder();

  @GuardedBy("lock")
  private int missing;

  @GuardedBy("lock")
  private ErrorCode first = ErrorCode.OK;

  @GuardedBy("lock")
  private @Nullable String firstMessage;

  /**
   * @param failWhole whether the reply as a whole also fails, with the code of the first failure
   */
  public BatchReply(Replica replica, Responder responder, int count, boolean failWhole) {
    this.replica = replica;
    this.responder = responder;
    this.missing = count;
    this.failWhole = failWhole;
    if (count == 0) {
      responder.reply(
          Reply.newBuilder().setSyncObjects(SyncObjectsReply.getDefaultInstance()).build());
    }
  }

  /** Must be called before the outcome of the same object. */
  void noteAllocated(long inode, OccupiedBlocks.Total total) {
    synchronized (lock) {
      body.addAllocated(
          SyncObjectsReply.Allocated.newBuilder()
              .setInode(inode)
              .setBytes(total.bytes())
              .setAtMost(total.atMost()));
    }
  }

  /** Must be called before the outcome of the same object. */
  void noteSkipped(long inode) {
    synchronized (lock) {
      body.addSkipped(inode);
    }
  }

  void onOutcome(long inode, ErrorCode code, String message) {
    Reply answer = null;
    synchronized (lock) {
      if (!code.isOk()) {
        body.addFailures(
            SyncObjectsReply.Failure.newBuilder().setInode(inode).setCode(code.number()));
        if (first.isOk()) {
          first = code;
          firstMessage = message;
        }
      }
      missing--;
      if (missing == 0) {
        // An outdated epoch concerns the whole request, not one object.
        boolean whole = failWhole || first == ErrorCode.STALE_EPOCH;
        answer =
            (whole && !first.isOk()
                    ? RequestOperation.failure(replica, first, firstMessage).toBuilder()
                    : Reply.newBuilder())
                .setSyncObjects(body)
                .build();
      }
    }
    if (answer != null) {
      responder.reply(answer);
    }
  }
}
