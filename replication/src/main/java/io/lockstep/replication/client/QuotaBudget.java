package io.lockstep.replication.client;

import io.lockstep.core.Outcome;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.ClosedInodes;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.message.GetQuotaRoom;
import io.lockstep.wire.message.QuotaRoom;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;

/**
 * How many bytes this mount may still add to its volume: the room that the master sees, less what
 * the mount has written and not reported. Unreported bytes of other mounts are unknown, so several
 * writers together can exceed the quota. Guarded by its atomic and volatile fields.
 */
final class QuotaBudget {
  private static final long UNLIMITED = Long.MAX_VALUE;
  private static final Request ASK =
      Request.newBuilder().setGetQuotaRoom(GetQuotaRoom.getDefaultInstance()).build();

  /** A file whose members are away delays a refusal by this much at most. */
  private static final long REPORTS_NS = TimeUnit.SECONDS.toNanos(5);

  private final MountSession session;
  private final Supplier<List<FileWrites>> files;
  private final ClosedInodes closed;
  private final AtomicLong leftBytes = new AtomicLong(UNLIMITED);

  /** Granted to calls of fallocate(2) that are under way, and not yet counted in their files. */
  private final AtomicLong claimedBytes = new AtomicLong();

  QuotaBudget(MountSession session, Supplier<List<FileWrites>> files, ClosedInodes closed) {
    this.session = session;
    this.files = files;
    this.closed = closed;
  }

  void onRoom(QuotaRoom room) {
    closed.setWanted(room.getTakesClosed());
    leftBytes.set(room.hasBytes() ? left(room) - sum(WriteBuffer::doubtfulBytes) : UNLIMITED);
  }

  private long left(QuotaRoom room) {
    return room.hasBytes()
        ? room.getBytes() - claimedBytes.get() - sum(WriteBuffer::unreportedBytes)
        : UNLIMITED;
  }

  private long sum(ToLongFunction<WriteBuffer> bytes) {
    return files.get().stream().map(FileWrites::buffer).mapToLong(bytes).sum();
  }

  boolean isLimited() {
    return leftBytes.get() != UNLIMITED;
  }

  void onOpened(long inode) {
    closed.onOpened(inode);
  }

  /** The last descriptor of the file was closed. A deletion can then free its late bytes. */
  void onClosed(WriteBuffer file) {
    if (file.wasOwned()) {
      closed.onClosed(file.inode());
    }
  }

  /**
   * Asks the master before it refuses, because files may have been deleted since the last renewal.
   */
  boolean tryTake(long bytes) throws Outcome {
    if (tryTakeKnown(bytes)) {
      return true;
    }
    onRoom(ask(ASK).getQuotaRoom());
    return tryTakeKnown(bytes);
  }

  private boolean tryTakeKnown(long bytes) {
    return leftBytes.getAndUpdate(left -> left == UNLIMITED || left < bytes ? left : left - bytes)
        >= bytes;
  }

  /**
   * The last try before EDQUOT. The master first learns all that this mount knows: unreported bytes
   * may belong to deleted files, and buffered writes may add nothing.
   */
  boolean tryTakeExactly(long bytes) throws Outcome {
    QuotaRoom room = exactRoom();
    onRoom(room);
    // Blocks that have become doubtful meanwhile do not count: an overwriter always has some.
    if (left(room) < bytes) {
      return false;
    }
    leftBytes.updateAndGet(left -> left == UNLIMITED ? left : left - bytes);
    return true;
  }

  /**
   * Takes bytes for fallocate(2), from the room that the master sees now. {@link #unclaim} must
   * follow.
   */
  boolean tryClaim(long bytes) throws Outcome {
    return tryClaim(bytes, ask(ASK).getQuotaRoom()) || tryClaim(bytes, exactRoom());
  }

  private boolean tryClaim(long bytes, QuotaRoom room) {
    long claimed;
    do {
      claimed = claimedBytes.get();
      if (left(room) < bytes) {
        return false;
      }
    } while (!claimedBytes.compareAndSet(claimed, claimed + bytes));
    onRoom(room);
    return true;
  }

  void unclaim(long bytes) {
    claimedBytes.addAndGet(-bytes);
  }

  private QuotaRoom exactRoom() throws Outcome {
    report(
        files.get().stream()
            .filter(file -> file.buffer().untold() != null || !file.buffer().isEmpty())
            .toList());
    List<Long> inodes = closed.unconfirmed();
    if (closed.isWanted() && !inodes.isEmpty()) {
      ask(
          Request.newBuilder()
              .setRefreshInodes(RefreshInodes.newBuilder().addAllClosed(inodes))
              .build());
      closed.onConfirmed(inodes);
    }
    return ask(ASK).getQuotaRoom();
  }

  /**
   * Waits a while until the master has the blocks of these files, so that df and other mounts see
   * them.
   */
  void report(List<FileWrites> changed) {
    CompletableFuture<?>[] all =
        changed.stream().map(this::beginReport).toArray(CompletableFuture<?>[]::new);
    session
        .waits()
        .awaitCluster(
            CompletableFuture.allOf(all), Math.min(REPORTS_NS, session.operationLeftNs()));
  }

  private CompletableFuture<Boolean> beginReport(FileWrites file) {
    CompletableFuture<Boolean> told = new CompletableFuture<>();
    session.run(
        () ->
            file.writeBack()
                .flush(file.buffer().lastWrite(), () -> file.tellMaster(told::complete)));
    return told;
  }

  private Reply ask(Request request) throws Outcome {
    return session.askAndWait(request, Runnable::run);
  }
}
