package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.lockd.server.Master;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.CourtesyStateExpiry;
import io.lockstep.metadata.server.sets.DirtyFiles;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.metadata.server.snapshots.ObjectPreserver;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.EndSession;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.StartLockd;
import io.lockstep.wire.message.StartLockdReply;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs lockd while this master leads, and serves what lockd asks.
 *
 * <p>A term begins when its start entry is in the log (P6). Ends of sessions and starts of terms
 * reach lockd in the order of the log (P5).
 *
 * <p>Confined to the master agent, but for the methods of {@link Master}, which any thread may
 * call.
 */
final class LockdHost implements Master {
  private static final Logger LOG = LoggerFactory.getLogger(LockdHost.class);
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);

  /** After this time a settle that does not succeed is answered, and lockd asks again. */
  private static final long SETTLE_NS = TimeUnit.MINUTES.toNanos(10);

  private final MasterContext ports;
  private final Lockd lockd;
  private final ProcessScopedParts lasting;
  private final ReplicaSets board;
  private final MasterSettler settler;
  private final DirtyFiles dirtyFiles;
  private final ObjectPreserver preserver;
  private final Status status;

  /** Counts the terms of this lead. Only the newest may begin. */
  private long terms;

  LockdHost(
      MasterContext ports,
      ProcessScopedParts lasting,
      ReplicaSets board,
      MasterSettler settler,
      DirtyFiles dirtyFiles,
      Status status) {
    this.ports = ports;
    this.lockd = lasting.lockd();
    this.lasting = lasting;
    this.board = board;
    this.settler = settler;
    this.dirtyFiles = dirtyFiles;
    this.preserver = new ObjectPreserver(ports, lasting.namespace(), board, settler);
    this.status = status;
  }

  /** Begins a term of lockd, which ends the one before. */
  void beginTerm() {
    preserver.onNewTerm();
    lockd.prepare();
    logStart(++terms);
  }

  /** Repeats until the entry is in the log. Two entries do no harm: the newest names the term. */
  private void logStart(long started) {
    ports.log(
        LogOperation.newBuilder().setStartLockd(StartLockd.getDefaultInstance()),
        reply -> {
          if (started != terms) {
            return;
          }
          if (Replies.isOk(reply)) {
            StartLockdReply start = reply.getStartLockd();
            lockd.begin(start.getTerm(), start.getSessionsList(), this);
            start.getCutsList().forEach(cut -> lockd.thaw(cut.getSetsList(), cut.getSnapshot()));
          } else {
            ports.after(RETRY_NS, () -> logStart(started));
          }
        });
  }

  /**
   * Ends a session in the log, then tells lockd. Its mount must not rely on it any more.
   *
   * @param clean whether its client closed it
   */
  void endSession(long session, boolean clean, String reason, Consumer<Reply> then) {
    EndSession.Builder end = EndSession.newBuilder().setSession(session).setReason(reason);
    end.setLeavesCourtesyState(!clean && hasReclaimRight(session));
    ports.log(
        LogOperation.newBuilder().setEndSession(end),
        reply -> {
          if (Replies.isOk(reply)) {
            lockd.onSessionEnded(session, clean);
            if (end.getLeavesCourtesyState()) {
              // Those who wait get their turn before a reclaiming session has the delegations
              // again.
              lasting.delegations().onGivenBack();
            }
          }
          then.accept(reply);
        });
  }

  /** By any thread. Lets the life of a session run out, though its mount may be alive (P5). */
  void dismiss(long session, String reason) {
    if (lasting.sessions().tryDismiss(session)) {
      LOG.warn("session {} is not renewed any more, and will end: {}", session, reason);
    }
  }

  /** Revokes an identity in the log, which ends its sessions, then tells lockd of their ends. */
  void revoke(RevokeIdentity revoke, Consumer<Reply> then) {
    ports.log(
        LogOperation.newBuilder().setRevokeIdentity(revoke),
        reply -> {
          if (Replies.isOk(reply)) {
            List<Long> ended = reply.getRevokeIdentity().getSessionsList();
            LOG.info(
                "certificates of '{}' are revoked, and {} sessions have ended",
                revoke.getName(),
                ended.size());
            ended.forEach(session -> lockd.onSessionEnded(session, false));
          }
          then.accept(reply);
        });
  }

  // ---- what lockd asks

  @Override
  public long epochOf(long set) {
    return board.epoch(set);
  }

  @Override
  public long reopenedEpochOf(long set) {
    return board.reopenedEpoch(set);
  }

  @Override
  public long fileOf(long inode) {
    return settler.fileOf(inode);
  }

  @Override
  public ErrorCode checkSession(long session) {
    if (!lasting.leading().getAsBoolean()) {
      return ErrorCode.NOT_LEADER;
    }
    return lasting.sessions().contains(session) ? ErrorCode.OK : ErrorCode.SESSION_ENDED;
  }

  @Override
  public void readForLease(long session, long inode, boolean exclusive, Consumer<Inode> then) {
    ErrorCode code = checkSession(session);
    if (code.isOk()) {
      lasting.queries().readForLease(session, inode, exclusive, then);
    } else {
      then.accept(new Inode(code, null));
    }
  }

  @Override
  public void endSession(long session, String reason, Runnable then) {
    dismiss(session, reason);
    then.run();
  }

  @Override
  public boolean hasReclaimRight(long session) {
    return lasting.sessions().reclaimRight(session) != 0;
  }

  @Override
  public void endReclaimRight(long session, Consumer<ErrorCode> then) {
    serve(
        then,
        ErrorCode.NOT_LEADER,
        done ->
            ports.log(
                CourtesyStateExpiry.endOfReclaimRight(session),
                reply -> done.accept(Replies.code(reply))));
  }

  @Override
  public void settle(long inode, long set, Token token, Consumer<ErrorCode> then) {
    serve(
        then,
        ErrorCode.NOT_LEADER,
        done ->
            settler.settleInode(
                inode,
                set,
                token,
                ports.nowNs() + SETTLE_NS,
                reply -> done.accept(Replies.code(reply))));
  }

  @Override
  public void keep(long inode, Token token, Token seal, Consumer<ErrorCode> then) {
    serve(then, ErrorCode.NOT_LEADER, done -> preserver.keep(inode, token, seal, done));
  }

  @Override
  public void settleOrphans(Set<Long> leased, Token seal, Consumer<Set<Long>> then) {
    serve(
        then, null, done -> dirtyFiles.sweep(leased, seal.term(), ports.nowNs() + SETTLE_NS, done));
  }

  @Override
  public void describeSessions(Consumer<List<SessionRow>> then) {
    serve(then, List.of(), done -> done.accept(status.sessions()));
  }

  /** lockd learns of the end of a lead later than the master, and gets an answer all the same. */
  private <T> void serve(Consumer<T> then, T refusal, Consumer<Consumer<T>> work) {
    lasting.context().enter(() -> ports.serve(then, refusal, work));
  }
}
