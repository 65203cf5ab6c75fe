package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.lockd.server.Master;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.names.Queries;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.metadata.server.snapshots.ObjectKeeper;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.EndSession;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.StartLockd;
import io.lockstep.wire.message.StartLockdReply;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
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
  private final BooleanSupplier leading;
  private final Sessions sessions;
  private final ReplicaSets board;
  private final MasterSettler settler;
  private final ObjectKeeper keeper;
  private final Queries queries;
  private final Status status;

  /** Rises whenever this master begins or stops leading. */
  private long run;

  LockdHost(
      MasterContext ports,
      Lockd lockd,
      BooleanSupplier leading,
      MasterParts parts,
      Queries queries) {
    this.ports = ports;
    this.lockd = lockd;
    this.leading = leading;
    this.sessions = parts.sessions();
    this.board = parts.board();
    this.settler = parts.settler();
    this.keeper = parts.keeper();
    this.status = parts.status();
    this.queries = queries;
  }

  /** Called when this master leads: begins a term of lockd. */
  void begin() {
    run++;
    keeper.begin();
    lockd.prepare();
    logStart(run);
  }

  /** Called when this master stops leading. */
  void end() {
    run++;
    keeper.begin();
    lockd.end();
  }

  /** Repeats until the entry is in the log. Two entries do no harm: the newest names the term. */
  private void logStart(long started) {
    ports.log(
        LogOperation.newBuilder().setStartLockd(StartLockd.getDefaultInstance()),
        reply -> {
          if (started != run) {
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
    ports.log(
        LogOperation.newBuilder()
            .setEndSession(EndSession.newBuilder().setSession(session).setReason(reason)),
        reply -> {
          if (Replies.isOk(reply)) {
            lockd.onSessionEnded(session, clean);
          }
          then.accept(reply);
        });
  }

  /** By any thread. Lets the life of a session run out, though its mount may be alive (P5). */
  void dismiss(long session, String reason) {
    if (sessions.tryDismiss(session)) {
      LOG.warn("session {} is not renewed any more, and will end: {}", session, reason);
    }
  }

  /** By any thread. If the session replaces another one, tells lockd before {@code then} runs. */
  void onSessionOpened(SessionReply opened, Runnable then) {
    if (opened.getReplaced() == 0) {
      then.run();
      return;
    }
    ports.enter(
        () -> {
          lockd.onSessionReplaced(opened.getReplaced(), opened.getSession());
          then.run();
        });
  }

  /** Revokes an identity in the log, which ends its sessions, then tells lockd of their ends. */
  void revoke(RevokeIdentity revoke, Consumer<Reply> then) {
    ports.log(
        LogOperation.newBuilder().setRevokeIdentity(revoke),
        reply -> {
          if (Replies.isOk(reply)) {
            List<Long> ended = reply.getRevokeIdentity().getSessionsList();
            LOG.info(
                "'{}' is revoked, and its {} sessions have ended", revoke.getName(), ended.size());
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
  public ErrorCode checkSession(long session) {
    if (!leading.getAsBoolean()) {
      return ErrorCode.NOT_LEADER;
    }
    return sessions.contains(session) ? ErrorCode.OK : ErrorCode.SESSION_ENDED;
  }

  @Override
  public void readForLease(long session, long inode, boolean exclusive, Consumer<Inode> then) {
    ErrorCode code = checkSession(session);
    if (code.isOk()) {
      queries.readForLease(session, inode, exclusive, then);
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
  public void settle(long inode, long set, Token token, Consumer<ErrorCode> then) {
    ports.enter(
        () ->
            settler.settleInode(
                inode,
                set,
                token,
                ports.nowNs() + SETTLE_NS,
                reply -> then.accept(Replies.code(reply))));
  }

  @Override
  public void keep(long inode, Token token, Token seal, Consumer<ErrorCode> then) {
    ports.enter(() -> keeper.keep(inode, token, seal, then));
  }

  @Override
  public void settleOrphans(Set<Long> leased, Token seal, Consumer<Set<Long>> then) {
    ports.enter(() -> settler.sweep(leased, seal.term(), ports.nowNs() + SETTLE_NS, then));
  }

  @Override
  public void describeSessions(Consumer<List<SessionRow>> then) {
    ports.enter(() -> then.accept(status.sessions()));
  }
}
