package io.lockstep.metadata.raft;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.IOUtils;

/**
 * Lets one message of a leader at a time change this master's log, and confirms only entries that
 * are flushed (P52).
 *
 * <p>Ratis 3.3 needs both. It confirms the entries that its cache has already, whether or not they
 * are on the disk. Its flush index tells the truth only while no truncation waits for the disk. An
 * append changes the log outside of Ratis' lock, so a late one could cut off what a newer leader
 * has sent. And the install of a checkpoint drops the writes that wait.
 *
 * <p>Any thread may call this class.
 */
final class AppendGate {
  /** How long a message waits for an earlier one. This also paces a leader that repeats. */
  private static final long WAIT_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** No leader waits longer for an answer. */
  private static final long ANSWER_NS = ElectionBackoff.TIMEOUT_MAX_NS;

  /** Taken until Ratis has finished with a message, even if no thread waits for that any more. */
  private final Semaphore free = new Semaphore(1);

  /**
   * Gives an append to Ratis. While an earlier message is unfinished, it counts only as a
   * heartbeat, so that a slow disk causes no election.
   */
  AppendEntriesReplyProto append(RaftServer ratis, AppendEntriesRequestProto request)
      throws IOException {
    RaftServer.Division division =
        ratis.getDivision(RaftGroupId.valueOf(request.getServerRequest().getRaftGroupId().getId()));
    AppendEntriesReplyProto reply =
        await(tryEnter() ? begin(ratis, request) : ratis.appendEntriesAsync(asHeartbeat(request)));
    if (reply.getResult() != AppendResult.SUCCESS) {
      return reply;
    }
    // A former leader may still have its own entries in the cache alone.
    if (reply.getMatchIndex() > division.getRaftLog().getFlushIndex()) {
      throw new IOException("its disk has not yet flushed entry " + reply.getMatchIndex());
    }
    // Under the lock, because a vote first reads the end of the log, and then raises the term.
    long term = RatisInternals.locked(division, division.getInfo()::getCurrentTerm);
    if (term > request.getLeaderTerm()) {
      throw new IOException("it has entered term " + term + " during the append");
    }
    return reply;
  }

  private CompletableFuture<AppendEntriesReplyProto> begin(
      RaftServer ratis, AppendEntriesRequestProto request) {
    CompletableFuture<AppendEntriesReplyProto> reply;
    try {
      reply = ratis.appendEntriesAsync(request);
    } catch (IOException | RuntimeException e) {
      reply = CompletableFuture.failedFuture(e);
    }
    return reply.whenComplete((_, _) -> free.release());
  }

  /** With the commit index, this master could execute entries that its disk lacks. */
  private static AppendEntriesRequestProto asHeartbeat(AppendEntriesRequestProto request) {
    return request.toBuilder().clearEntries().setLeaderCommit(RaftLog.INVALID_LOG_INDEX).build();
  }

  private static AppendEntriesReplyProto await(CompletableFuture<AppendEntriesReplyProto> reply)
      throws IOException {
    try {
      return reply.get(ANSWER_NS, TimeUnit.NANOSECONDS);
    } catch (InterruptedException _) {
      throw interrupted();
    } catch (TimeoutException e) {
      throw new IOException("its disk has not yet flushed the entries", e);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof Error bug) {
        throw bug;
      }
      throw IOUtils.asIOException(e.getCause());
    }
  }

  InstallSnapshotReplyProto install(RaftServer ratis, InstallSnapshotRequestProto request)
      throws IOException {
    enter();
    try {
      return ratis.installSnapshot(request);
    } finally {
      free.release();
    }
  }

  /**
   * Fails unless this master may ask for votes. A leader counts its own disk by the flush index,
   * and no earlier append may change its log.
   */
  void checkCandidate() throws IOException {
    enter();
    free.release();
  }

  private void enter() throws IOException {
    if (!tryEnter()) {
      throw new IOException("it is still busy with an earlier message");
    }
  }

  private boolean tryEnter() throws InterruptedIOException {
    try {
      return free.tryAcquire(WAIT_NS, TimeUnit.NANOSECONDS);
    } catch (InterruptedException _) {
      throw interrupted();
    }
  }

  private static InterruptedIOException interrupted() {
    Thread.currentThread().interrupt();
    return new InterruptedIOException("interrupted while the log was written");
  }
}
