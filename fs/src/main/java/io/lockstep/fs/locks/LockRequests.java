package io.lockstep.fs.locks;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Pool;
import io.lockstep.core.Shares;
import io.lockstep.core.Times;
import io.lockstep.fs.locks.LockOperation.State;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.CancelLock;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetLock;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/**
 * Sends the unanswered operations of a mount to lockd, and repeats them. Their ids rise, so lockd
 * executes a repeated operation only once. Only the answer to the newest message of an operation
 * counts. While the requests are paused, no lock is asked for.
 *
 * <p>Confined to the agent of its {@link FileLocks}.
 */
final class LockRequests {
  /** Of a lone uid. All together leave room for unlocks among the answers that lockd remembers. */
  private static final long LOCKS_MAX =
      Math.min(12_288, Shares.ofLoneParty(Pool.MOUNT_LOCK_WAITS.capacity()));

  private final Peer lockd;
  private final Agent agent;
  private final Times times;
  private final BiConsumer<LockOperation, Reply> onAnswer;

  /** The operations that were not answered, by id. */
  private final TreeMap<Long, LockOperation> operations = new TreeMap<>();

  /** The requests for locks among them, by uid. */
  private final Shares<Integer> byUser = Shares.forLoneParty(LOCKS_MAX);

  private long lastOperation;
  private boolean paused;

  /**
   * @param onAnswer called on the agent with each answer that counts
   */
  LockRequests(Peer lockd, Agent agent, Times times, BiConsumer<LockOperation, Reply> onAnswer) {
    this.lockd = lockd;
    this.agent = agent;
    this.times = times;
    this.onAnswer = onAnswer;
  }

  int size() {
    return operations.size();
  }

  /** An unlock always has room. */
  boolean hasRoom(LockOperation operation) {
    return !operation.isLock() || byUser.room(operation.user) > 0;
  }

  List<LockOperation> all() {
    return List.copyOf(operations.values());
  }

  /** Returns null if that operation was answered. */
  LockOperation operation(long id) {
    return operations.get(id);
  }

  /** Whether no other operation on its file is unanswered. */
  boolean isAloneOnFile(LockOperation operation) {
    return operations.values().stream()
        .allMatch(other -> other == operation || other.spec.inode() != operation.spec.inode());
  }

  /** Gives the operation its id. {@link #begin} sends it. */
  void add(LockOperation operation) {
    lastOperation++;
    operation.id = lastOperation;
    operations.put(operation.id, operation);
    if (operation.isLock()) {
      byUser.take(operation.user, 1);
    }
  }

  /** Sends it, or leaves that to {@link #resume}. */
  void begin(LockOperation operation) {
    if (!paused) {
      send(operation);
    }
  }

  void remove(LockOperation operation) {
    if (operations.remove(operation.id) != null && operation.isLock()) {
      byUser.giveBack(operation.user, 1);
    }
  }

  /** Asks lockd whether it had granted the lock before the operation was interrupted. */
  void cancel(LockOperation operation) {
    operation.state = State.CANCELLING;
    CancelLock message =
        CancelLock.newBuilder()
            .setOperation(operation.id)
            .setAnsweredBelow(operations.firstKey())
            .build();
    ask(operation, Request.newBuilder().setCancelLock(message).build());
  }

  /** Repeats the operation after a pause, unless it is answered or sent before. */
  void again(LockOperation operation, long pauseNs) {
    long attempt = operation.attempt;
    agent.schedule(
        pauseNs,
        () -> {
          if (!operation.isDone() && operation.attempt == attempt && !paused) {
            repeat(operation);
          }
        });
  }

  void pause() {
    paused = true;
  }

  /** Ignores the answers to all messages so far. */
  void outdate() {
    operations.values().forEach(operation -> operation.attempt++);
  }

  /** Sends all operations, also those that a former lockd may have executed. */
  void resume() {
    paused = false;
    all().forEach(this::repeat);
  }

  private void repeat(LockOperation operation) {
    if (operation.state == State.CANCELLING) {
      cancel(operation);
    } else {
      send(operation);
    }
  }

  private void send(LockOperation operation) {
    operation.state = State.SENT;
    LockSpec spec = operation.spec;
    Long previous = operations.lowerKey(operation.id);
    SetLock message =
        SetLock.newBuilder()
            .setInode(spec.inode())
            .setOperation(operation.id)
            .setAnsweredBelow(operations.firstKey())
            .setAnsweredFrom(previous == null ? 0 : previous + 1)
            .setFlock(spec.flock())
            .setOwner(spec.owner())
            .setStart(spec.start())
            .setEnd(spec.end())
            .setAction(operation.action)
            .setBlocking(operation.blocking)
            .setPid(spec.pid())
            .setCircleNs(spec.circleNs())
            .setDelegate(operation.asksDelegation)
            .build();
    ask(operation, Request.newBuilder().setSetLock(message).build());
  }

  private void ask(LockOperation operation, Request request) {
    operation.attempt++;
    long attempt = operation.attempt;
    lockd.call(
        request,
        times.memberCallNs(),
        (reply, payload) -> {
          payload.release();
          agent.deliver(() -> {
            if (!operation.isDone() && operation.attempt == attempt) {
              onAnswer.accept(operation, reply);
            }
          });
        });
  }

  /** Whether the same request may succeed later. */
  static boolean isTemporary(ErrorCode code) {
    return switch (code) {
      case TIMED_OUT, DISCONNECTED, BUSY, NOT_LEADER, IN_GRACE, CLOSING, LEASE_TIMEOUT -> true;
      default -> false;
    };
  }
}
