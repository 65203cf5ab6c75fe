package io.lockstep.lockd.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.lockd.posix.FileLockEffect;
import io.lockstep.lockd.posix.FileLockLimits;
import io.lockstep.lockd.posix.FileLockTable;
import io.lockstep.lockd.posix.LockRequest;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.CancelLock;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.LockMoment;
import io.lockstep.wire.message.LockOwner;
import io.lockstep.wire.message.LockSettled;
import io.lockstep.wire.message.LocksLost;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.RecallLocks;
import io.lockstep.wire.message.ReclaimLocks;
import io.lockstep.wire.message.ReclaimLocksReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.ReturnedDelegation;
import io.lockstep.wire.message.SetLock;
import io.lockstep.wire.message.SetLockReply;
import io.lockstep.wire.message.TestLock;
import io.lockstep.wire.message.TestLockReply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongPredicate;

/**
 * Serves the file locks of applications, with a new lock table for each term. Every request is
 * answered at once. If the lock must wait, lockd sends a message when the wait is over, and the
 * client asks again in case that message was lost. Confined to the lockd agent.
 */
final class FileLockService {
  static final Set<BodyCase> KINDS =
      Set.of(
          BodyCase.SET_LOCK,
          BodyCase.CANCEL_LOCK,
          BodyCase.TEST_LOCK,
          BodyCase.DESCRIPTOR_CLOSED,
          BodyCase.RECLAIM_LOCKS);

  private final FileLockLimits limits;
  private final SessionPushes pushers;
  private final SessionNames names;
  private final LockdCounters counters;
  private FileLockTable table;
  private long term;

  FileLockService(
      FileLockLimits limits, SessionPushes pushers, SessionNames names, LockdCounters counters) {
    this.limits = limits;
    this.pushers = pushers;
    this.names = names;
    this.counters = counters;
    this.table = new FileLockTable(limits);
  }

  /** Begins a term, with an empty table. */
  void begin(long newTerm, Collection<Long> sessions, LongPredicate awaited, long nowNs) {
    term = newTerm;
    table = new FileLockTable(limits);
    table.awaitReports(awaited);
    push(table.onStarted(sessions, nowNs));
  }

  void onTick(long nowNs) {
    push(table.onTick(nowNs));
  }

  void onSessionEnded(long session, long nowNs) {
    push(table.onSessionEnded(session, nowNs));
  }

  void onSessionReplaced(long session, long successor, long nowNs) {
    push(table.onSessionReplaced(session, successor, nowNs));
  }

  /** Takes all file locks of the session by force, and tells the session. */
  void clear(long session, long nowNs) {
    push(table.onClear(session, nowNs));
  }

  /**
   * Serves a request of an open session.
   *
   * @param request one of {@link #KINDS}
   */
  void serve(long session, Request request, Responder responder, long nowNs) {
    switch (request.getBodyCase()) {
      case SET_LOCK -> set(session, request.getSetLock(), responder, nowNs);
      case CANCEL_LOCK -> {
        CancelLock it = request.getCancelLock();
        answer(
            table.onCancel(session, it.getOperation(), it.getAnsweredBelow(), nowNs),
            false,
            responder);
      }
      case TEST_LOCK -> test(session, request.getTestLock(), responder);
      case DESCRIPTOR_CLOSED -> {
        for (LockOwner it : request.getDescriptorClosed().getOwnersList()) {
          table.onDescriptorClosed(session, it.getInode(), it.getFlock(), it.getOwner(), nowNs);
        }
        responder.ok();
      }
      case RECLAIM_LOCKS -> reclaim(session, request.getReclaimLocks(), responder, nowNs);
      default -> responder.fail(ErrorCode.BAD_REQUEST, "no lock in " + request.getBodyCase());
    }
  }

  private void set(long session, SetLock asked, Responder responder, long nowNs) {
    LockRequest request = request(session, asked);
    if (request == null) {
      responder.fail(ErrorCode.BAD_REQUEST, describe(asked));
      return;
    }
    counters.add("file_lock_requests");
    table.onAnswersReceived(session, asked.getAnsweredFrom(), asked.getOperation());
    List<FileLockEffect> effects = table.onRequest(request, asked.getDelegate(), nowNs);
    answer(effects, table.isDelegated(session, request.inode(), request.operation()), responder);
  }

  private static String describe(SetLock asked) {
    return String.format(
        "%s of [%d,%d) of inode %d, operation %d",
        asked.getAction(),
        asked.getStart(),
        asked.getEnd(),
        asked.getInode(),
        asked.getOperation());
  }

  /** Converts the message; null if it is not valid. */
  private static LockRequest request(long session, SetLock asked) {
    LockRequest.Kind kind = kind(asked.getAction());
    boolean good =
        kind != null
            && asked.getInode() != 0
            && asked.getOperation() > 0
            && asked.getStart() >= 0
            && asked.getStart() < asked.getEnd();
    return !good
        ? null
        : new LockRequest(
            session,
            asked.getOperation(),
            asked.getAnsweredBelow(),
            asked.getInode(),
            asked.getFlock(),
            asked.getOwner(),
            asked.getStart(),
            asked.getEnd(),
            kind,
            asked.getBlocking(),
            asked.getPid(),
            Math.max(0, asked.getCircleNs()));
  }

  private static LockRequest.Kind kind(LockAction action) {
    return switch (action) {
      case LOCK_READ -> LockRequest.Kind.READ;
      case LOCK_WRITE -> LockRequest.Kind.WRITE;
      case UNLOCK -> LockRequest.Kind.UNLOCK;
      case DROP_LOCKS -> LockRequest.Kind.DROP;
      default -> null;
    };
  }

  private void answer(List<FileLockEffect> effects, boolean delegated, Responder responder) {
    for (FileLockEffect effect : effects) {
      if (effect instanceof FileLockEffect.Answer it) {
        responder.reply(
            Reply.newBuilder()
                .setCode(it.code().number())
                .setSetLock(
                    SetLockReply.newBuilder()
                        .setWaiting(it.waiting())
                        .setDelegated(delegated)
                        .setLockdTerm(term)
                        .setPosition(table.position(it.session(), it.operation())))
                .build());
        count(it);
      }
    }
    push(effects);
  }

  private void count(FileLockEffect.Answer answer) {
    if (answer.code() == ErrorCode.DEADLOCK) {
      counters.add("file_lock_deadlocks");
    } else if (answer.code() == ErrorCode.INTERRUPTED) {
      counters.add("file_lock_interrupts");
    }
  }

  private void push(List<FileLockEffect> effects) {
    for (FileLockEffect effect : effects) {
      switch (effect) {
        case FileLockEffect.Tell it -> {
          counters.add("file_lock_waits_settled");
          pushers.push(
              it.session(),
              Push.newBuilder()
                  .setLockSettled(
                      LockSettled.newBuilder()
                          .setOperation(it.operation())
                          .setCode(it.code().number())
                          .setLockdTerm(term)
                          .setPosition(table.position(it.session(), it.operation())))
                  .build());
        }
        case FileLockEffect.Recall it -> {
          counters.add("file_lock_recalls");
          RecallLocks.Builder recall = RecallLocks.newBuilder().setInode(it.inode()).setId(it.id());
          recall.setLockdTerm(term).setContended(it.contended());
          pushers.push(it.session(), Push.newBuilder().setRecallLocks(recall).build());
        }
        case FileLockEffect.TellLost it -> {
          counters.add("file_locks_cleared");
          pushers.push(
              it.session(),
              Push.newBuilder()
                  .setLocksLost(
                      LocksLost.newBuilder()
                          .setInode(it.inode())
                          .setFlock(it.flock())
                          .setOwner(it.owner())
                          .setLockdTerm(term)
                          .setPosition(it.position()))
                  .build());
        }
        case FileLockEffect.Answer _ -> {} // A reply, not a push.
      }
    }
  }

  private void test(long session, TestLock asked, Responder responder) {
    SetLock.Builder lock =
        SetLock.newBuilder()
            .setInode(asked.getInode())
            .setOperation(1)
            .setFlock(asked.getFlock())
            .setOwner(asked.getOwner())
            .setStart(asked.getStart())
            .setEnd(asked.getEnd())
            .setAction(asked.getAction());
    LockRequest request = request(session, lock.build());
    if (request == null) {
      responder.fail(ErrorCode.BAD_REQUEST, describe(lock.build()));
    } else if (table.isInGrace(session) || !table.recallsFor(request).isEmpty()) {
      push(table.recallsFor(request));
      responder.fail(ErrorCode.IN_GRACE, "not all locks are known yet");
    } else {
      FileLockTable.Row row = table.test(request);
      TestLockReply.Builder reply = TestLockReply.newBuilder();
      if (row != null) {
        reply.setInTheWay(message(row)).setClosing(table.isMaybeFree(request));
        if (reply.getInTheWay().getSession() != session) {
          // On the asker's machine, that number may belong to an unrelated process.
          reply.getInTheWayBuilder().clearPid();
        }
      }
      responder.reply(Reply.newBuilder().setTestLock(reply).build());
    }
  }

  private void reclaim(long session, ReclaimLocks asked, Responder responder, long nowNs) {
    if (asked.getLockdTerm() != term) {
      responder.reply(Replies.failure(ErrorCode.CONFLICT, "this is lockd of term " + term));
      return;
    }
    List<LockRequest> told = new ArrayList<>();
    for (SetLock lock : asked.getLocksList()) {
      LockRequest request = request(session, lock);
      if (request == null) {
        responder.reply(Replies.failure(ErrorCode.BAD_REQUEST, describe(lock)));
        return;
      }
      told.add(request);
    }
    if (asked.hasReturned()) {
      ReturnedDelegation it = asked.getReturned();
      told.removeIf(lock -> lock.inode() != it.getInode() || lock.flock());
      push(table.onReturned(session, it.getInode(), it.getId(), it.getUsed() ? told : null, nowNs));
      responder.ok();
      return;
    }
    List<LockRequest> refused = judge(session, asked, told, nowNs);
    ReclaimLocksReply.Builder reply = ReclaimLocksReply.newBuilder().setLockdTerm(term);
    reply.setPosition(table.position(session, 0));
    refused.forEach(request -> reply.addRefused(told.indexOf(request)));
    responder.reply(Reply.newBuilder().setReclaimLocks(reply).build());
  }

  private List<LockRequest> judge(
      long session, ReclaimLocks asked, List<LockRequest> told, long nowNs) {
    Set<Long> own = new HashSet<>(asked.getFormerSessionsList());
    own.add(session);
    if (asked.hasReleasedSince()) {
      LockMoment since = asked.getReleasedSince();
      OptionalLong position =
          since.getLockdTerm() == term
              ? OptionalLong.of(since.getPosition())
              : OptionalLong.empty();
      return table.usedSince(position, since.getSession(), own, told);
    }
    return asked.getClaimedFrom() == 0
        ? table.onReclaim(session, told, asked.getLast(), nowNs)
        : table.onClaim(session, asked.getClaimedFrom(), own, told, asked.getLast(), nowNs);
  }

  // ---- for people

  List<FileLockTable.Row> rows(int max, long nowNs) {
    return table.rows(max, nowNs);
  }

  FileLockRow message(FileLockTable.Row row) {
    return FileLockRow.newBuilder()
        .setInode(row.inode())
        .setFlock(row.flock())
        .setSession(row.session())
        .setOwner(row.owner())
        .setStart(row.start())
        .setEnd(row.end())
        .setWrite(row.write())
        .setPid(row.pid())
        .setWaiting(row.waiting())
        .setAgeMs(Duration.ofNanos(row.ageNs()).toMillis())
        .setHolder(names.of(row.session()))
        .build();
  }
}
