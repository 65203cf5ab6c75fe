package io.lockstep.replication.client;

import io.lockstep.core.Outcome;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.ClosedInodes;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.ReportedGrowth;
import io.lockstep.replication.writes.SharedWrites;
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
 * How many bytes this mount may still add to its volume, or to one account (P50): the room that the
 * master sees, less what the mount has granted and the master may not have counted. Unreported
 * bytes of other mounts are unknown, so several writers together can exceed the quota.
 *
 * <p>A byte passes through these places, and enters each before it leaves the one before. They are
 * read in the same order, so a byte that moves may count twice, but is never missed:
 *
 * <pre>
 * taken by a call -> doubtful in its file -> unreported in its file -> sent -> in the master's room
 * </pre>
 *
 * <p>Guarded by its atomic fields.
 */
final class QuotaBudget {
  private static final long UNLIMITED = Long.MAX_VALUE;

  /** A larger room would overflow the sums. */
  private static final long ROOM_BYTES_MAX = 1L << 62;

  /** How often a call asks again if only bytes that may count twice stand in its way. */
  private static final int EXACT_TRIES_MAX = 3;

  /** Another call may have taken bytes that it will not need, while it waits for its lease. */
  private static final long CLAIM_PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private static final int CLAIM_PAUSES_MAX = 150;

  /** A file whose members are away delays each try by this much at most. */
  private static final long REPORTS_NS = TimeUnit.SECONDS.toNanos(5);

  /**
   * A room of the master, as limits of {@link #takenBytes}.
   *
   * @param cautious counts doubtful blocks as new
   * @param exact does not, because an overwriter always has some
   * @param leftBytesMax what is left if no call or report that is under way adds anything
   */
  private record Ceilings(long cautious, long exact, long leftBytesMax) {}

  private final MountSession session;
  private final Request question;
  private final Supplier<List<FileWrites>> files;
  private final ClosedInodes closed;
  private final ReportedGrowth reports;

  /** All that calls have ever taken. */
  private final AtomicLong takenBytes = new AtomicLong();

  /** The part of that which their files have counted, or which the calls have not used. */
  private final AtomicLong unclaimedBytes = new AtomicLong();

  /** Up to here {@link #takenBytes} may rise without a question to the master. */
  private final AtomicLong ceilingBytes = new AtomicLong(UNLIMITED);

  /**
   * @param account 0 = the volume
   * @param files those that count in it
   */
  QuotaBudget(long account, Supplier<List<FileWrites>> files, SharedWrites writes) {
    this.session = writes.session();
    this.question =
        Request.newBuilder().setGetQuotaRoom(GetQuotaRoom.newBuilder().setAccount(account)).build();
    this.files = files;
    this.closed = writes.closed();
    this.reports = account == 0 ? writes.reportedGrowth() : writes.reportedGrowth().of(account);
  }

  /** A pushed room may be older than any report, so it never raises the budget of a quota. */
  void onRoom(QuotaRoom room) {
    long pushed = ceilings(room, reports.answeredBytes()).cautious();
    ceilingBytes.updateAndGet(known -> room.hasBytes() ? Math.min(known, pushed) : UNLIMITED);
  }

  private Ceilings askRoom() throws Outcome {
    long countedBytes = reports.answeredBytes();
    Ceilings room = ceilings(ask(question).getQuotaRoom(), countedBytes);
    ceilingBytes.set(room.cautious());
    return room;
  }

  /**
   * @param countedBytes the part of the reports that the room includes
   */
  private Ceilings ceilings(QuotaRoom room, long countedBytes) {
    closed.setWanted(room.getTakesClosed());
    if (!room.hasBytes()) {
      return new Ceilings(UNLIMITED, UNLIMITED, UNLIMITED);
    }
    long unclaimed = unclaimedBytes.get();
    long doubtful = sum(WriteBuffer::doubtfulBytes);
    // Freed blocks count only once the master has them: a deletion may have freed them there, too.
    long unreported = sum(buffer -> Math.max(0, buffer.unreportedBytes()));
    long left = Math.min(room.getBytes(), ROOM_BYTES_MAX) - unreported;
    long exact = unclaimed + left - (reports.sentBytes() - countedBytes);
    return new Ceilings(exact - doubtful, exact, left);
  }

  private long sum(ToLongFunction<WriteBuffer> bytes) {
    return files.get().stream().map(FileWrites::buffer).mapToLong(bytes).sum();
  }

  boolean isLimited() {
    return ceilingBytes.get() != UNLIMITED;
  }

  /** How many bytes calls may take without a question to the master. */
  long roomBytes() {
    return Math.max(0, ceilingBytes.get() - takenBytes.get());
  }

  /** Whether no call has bytes of it. */
  boolean isIdle() {
    return takenBytes.get() == unclaimedBytes.get();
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
   * Asks the master before it refuses, because files may have been deleted since. After this and
   * the other ways to take bytes, {@link #unclaim} must follow.
   */
  boolean tryTake(long bytes) throws Outcome {
    return tryTakeBelow(ceilingBytes.get(), bytes) || tryTakeBelow(askRoom().cautious(), bytes);
  }

  private boolean tryTakeBelow(long ceiling, long bytes) {
    long before =
        takenBytes.getAndUpdate(taken -> bytes <= ceiling - taken ? taken + bytes : taken);
    return bytes <= ceiling - before;
  }

  /**
   * The last try before EDQUOT. The master first learns all that this mount knows: unreported bytes
   * may belong to deleted files, and buffered writes may add nothing.
   */
  boolean tryTakeExactly(long bytes) throws Outcome {
    int pauses = 0;
    for (int tries = 0; tries < EXACT_TRIES_MAX + pauses; tries++) {
      Ceilings room = exactRoom();
      if (tryTakeBelow(room.exact(), bytes)) {
        return true;
      }
      if (room.leftBytesMax() < bytes) {
        break;
      }
      boolean claimed = takenBytes.get() > unclaimedBytes.get();
      if (claimed && pauses < CLAIM_PAUSES_MAX && session.waits().tryPause(CLAIM_PAUSE_NS)) {
        pauses++;
      }
    }
    return false;
  }

  /** Takes bytes for fallocate(2), from the room that the master sees now. */
  boolean tryClaim(long bytes) throws Outcome {
    return tryTakeBelow(askRoom().exact(), bytes) || tryTakeExactly(bytes);
  }

  /** The file has counted these bytes of a call, or the call has not used them. */
  void unclaim(long bytes) {
    unclaimedBytes.addAndGet(bytes);
  }

  private Ceilings exactRoom() throws Outcome {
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
    return askRoom();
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
    session.run(() ->
        file.writeBack().flush(file.buffer().lastWrite(), () -> file.tellMaster(told::complete)));
    return told;
  }

  private Reply ask(Request request) throws Outcome {
    return session.askAndWait(request, Runnable::run);
  }
}
