package io.lockstep.replication.client;

import io.lockstep.core.Outcome;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.GetQuotaRoom;
import io.lockstep.wire.message.QuotaRoom;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * How many bytes this mount may still add to its volume: the room that the master sees, less what
 * the mount has written and not reported. Unreported bytes of other mounts are unknown, so several
 * writers together can exceed the quota. Any thread may call it: its state is one atomic number.
 */
final class QuotaBudget {
  private static final long UNLIMITED = Long.MAX_VALUE;
  private static final Request ASK =
      Request.newBuilder().setGetQuotaRoom(GetQuotaRoom.getDefaultInstance()).build();

  private final MountSession session;
  private final LongSupplier unreportedBytes;
  private final AtomicLong leftBytes = new AtomicLong(UNLIMITED);

  QuotaBudget(MountSession session, LongSupplier unreportedBytes) {
    this.session = session;
    this.unreportedBytes = unreportedBytes;
  }

  void onRoom(QuotaRoom room) {
    leftBytes.set(room.hasBytes() ? room.getBytes() - unreportedBytes.getAsLong() : UNLIMITED);
  }

  boolean isLimited() {
    return leftBytes.get() != UNLIMITED;
  }

  /**
   * Asks the master before it refuses, because files may have been deleted since the last renewal.
   */
  boolean tryTake(long bytes) throws Outcome {
    if (tryTakeKnown(bytes)) {
      return true;
    }
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    session.ask(ASK, session.operationLeftNs(), reply::complete);
    onRoom(Replies.orThrow(session.await(reply)).getQuotaRoom());
    return tryTakeKnown(bytes);
  }

  private boolean tryTakeKnown(long bytes) {
    return leftBytes.getAndUpdate(left -> left == UNLIMITED || left < bytes ? left : left - bytes)
        >= bytes;
  }
}
