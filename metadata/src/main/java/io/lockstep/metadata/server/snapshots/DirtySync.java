package io.lockstep.metadata.server.snapshots;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.server.context.FanOut;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sets.DirtyFiles;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SyncObjects;
import io.lockstep.wire.message.SyncObjectsReply;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Makes durable what members may have in memory only: the bytes of all objects with a dirty mark. A
 * healing member takes part, since it may be in step a moment later. If a member fails, it is
 * reported, and the set begins again with the others. Confined to the master agent.
 */
public final class DirtySync {
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final int OBJECTS_AT_ONCE = 256;
  private static final int SETS_AT_ONCE = 32;

  /** A busy disk may need long for so many, so a member gets the time of this many calls. */
  private static final int SYNC_CALLS = 5;

  private final MasterContext ports;
  private final ReplicaSets board;
  private final MasterSettler settler;
  private final DirtyFiles dirtyFiles;

  public DirtySync(
      MasterContext ports, ReplicaSets board, MasterSettler settler, DirtyFiles dirtyFiles) {
    this.ports = ports;
    this.board = board;
    this.settler = settler;
    this.dirtyFiles = dirtyFiles;
  }

  /**
   * @param then gets OK, or the last failure when the time is over
   */
  void sync(Collection<Long> sets, long deadlineNs, Consumer<ErrorCode> then) {
    FanOut.run(
        sets,
        SETS_AT_ONCE,
        (set, done) -> new Run(set, deadlineNs, done).next(),
        reply -> then.accept(Replies.code(reply)));
  }

  /** The sync of one set. Confined to the master agent. */
  private final class Run {
    private final long set;
    private final long deadlineNs;
    private final Consumer<Reply> then;

    Run(long set, long deadlineNs, Consumer<Reply> then) {
      this.set = set;
      this.deadlineNs = deadlineNs;
      this.then = then;
    }

    void next() {
      SetConfig config = board.config(set);
      if (config == null || !config.open()) {
        // All members have restarted. What they had in memory only is lost.
        then.accept(Replies.failure(ErrorCode.SET_CLOSED, "set " + set + " is closed"));
      } else {
        dirtyFiles.listDirty(
            config,
            config.writers(),
            listed -> {
              if (listed.failed() == null) {
                sync(config, new ArrayList<>(listed.inodes()));
              } else {
                again(config, listed.failed(), listed.code());
              }
            });
      }
    }

    private void sync(SetConfig config, List<Long> dirty) {
      if (dirty.isEmpty()) {
        then.accept(Replies.OK);
        return;
      }
      List<Long> some = dirty.subList(0, Math.min(OBJECTS_AT_ONCE, dirty.size()));
      Request request =
          Request.newBuilder()
              .setSyncObjects(
                  SyncObjects.newBuilder()
                      .setSet(config.set())
                      .setEpoch(config.epoch())
                      .addAllInodes(some))
              .build();
      ports.askAll(
          config.writers(),
          _ -> request,
          SYNC_CALLS * ports.times().memberCallNs(),
          replies -> {
            if (!failed(config, replies)) {
              sync(config, dirty.subList(some.size(), dirty.size()));
            }
          });
    }

    private boolean failed(SetConfig config, Map<Integer, Reply> replies) {
      for (Member member : config.writers()) {
        ErrorCode code = outcome(replies.get(member.id()));
        if (!code.isOk()) {
          again(config, member, code);
          return true;
        }
      }
      return false;
    }

    private void again(SetConfig config, Member failed, ErrorCode code) {
      if (ports.nowNs() - deadlineNs >= 0) {
        then.accept(Replies.failure(code, "set " + set + " is not synced"));
        return;
      }
      switch (code) {
        case STALE_EPOCH, BUSY, SET_CLOSED -> ports.after(RETRY_NS, this::next);
        default -> settler.blame(config, failed, code, _ -> ports.after(RETRY_NS, this::next));
      }
    }
  }

  /** The first failure. An object that was deleted meanwhile has nothing to lose. */
  private static ErrorCode outcome(Reply reply) {
    for (SyncObjectsReply.Failure failure : reply.getSyncObjects().getFailuresList()) {
      ErrorCode code = ErrorCode.ofNumber(failure.getCode());
      if (code != ErrorCode.OBJECT_DELETED) {
        return code;
      }
    }
    return reply.getSyncObjects().getFailuresCount() > 0 ? ErrorCode.OK : Replies.code(reply);
  }
}
