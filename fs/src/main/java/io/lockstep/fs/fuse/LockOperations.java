package io.lockstep.fs.fuse;

import static ru.serce.jnrfuse.struct.Flock.F_RDLCK;
import static ru.serce.jnrfuse.struct.Flock.F_UNLCK;
import static ru.serce.jnrfuse.struct.Flock.F_WRLCK;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.kernel.LockOwnerKind;
import io.lockstep.fs.locks.LockOperation;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Locks;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.LockAction;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Serves the kernel's requests for locks. A program may wait for a lock without end, and no FUSE
 * thread waits with it (P12): the thread that receives lockd's answer replies to the kernel.
 *
 * <p>Another thread may take the interrupt of a request before that is pending. So each of the two
 * first leaves its own record, and then looks for the other one.
 *
 * <p>Guarded by the concurrent map of its requests, and each request by its own monitor.
 */
final class LockOperations {

  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(5);

  /** A request that the kernel waits for. */
  private static final class Pending {
    final int thread;

    /** Whether any signal ends it, as it ends a wait for another owner's lock. */
    final boolean interruptible;

    final Runnable onAnswered;

    /** The first try, and the one after a circle. Their threads add them in any order. */
    final List<LockOperation> operations = new ArrayList<>(2);

    boolean interrupted;

    Pending(int thread, boolean interruptible, Runnable onAnswered) {
      this.thread = thread;
      this.interruptible = interruptible;
      this.onAnswered = onAnswered;
    }
  }

  /** What a thread of a program has asked for. */
  private record Call(
      long number, int thread, long handle, LockSpec spec, LockAction action, Runnable onGranted) {}

  /**
   * Reads /proc, which the agent must not. It has at most two tasks for each pending request, and
   * its thread ends when idle.
   */
  private final Executor circles =
      new ThreadPoolExecutor(
          0,
          1,
          1,
          TimeUnit.SECONDS,
          new LinkedBlockingQueue<>(),
          task -> new Thread(task, "lock-circles"));

  private final ThreadLocal<FuseReply> replies;
  private final RequestFrame frame;
  private final Vfs vfs;
  private final WaitingPrograms programs;
  private final Locks locks;
  private final Journal journal;

  /** By the kernel's number of the request. */
  private final ConcurrentHashMap<Long, Pending> pending = new ConcurrentHashMap<>();

  private final AtomicLong unanswered = new AtomicLong();

  LockOperations(
      FuseReply.Channel channel,
      RequestFrame frame,
      Vfs vfs,
      Journal journal,
      WaitingPrograms programs) {
    this.vfs = vfs;
    this.programs = programs;
    this.replies = ThreadLocal.withInitial(() -> new FuseReply(channel));
    this.frame = frame;
    this.locks = vfs.locks();
    this.journal = journal;
  }

  // ---- requests

  /** From here on, whoever removes the request from {@link #pending} answers it. */
  private Pending defer(FuseThread t, long number, boolean interruptible) {
    Pending entry = new Pending(t.pid(), interruptible, journal.onDeferred());
    pending.put(number, entry);
    unanswered.incrementAndGet();
    t.reply().defer();
    if (programs.wasInterrupted(number)) {
      onInterrupt(number);
    }
    return entry;
  }

  /** Serves fcntl(2) and flock(2). */
  void setlk(FuseThread t, FuseRequest in) throws Outcome {
    LockSpec spec = in.lock(frame.inode(in.node()));
    LockAction action = action(in.lockType());
    long handle = in.handle();
    frame.mappings().beforeLock(spec, action);
    Runnable onGranted =
        frame.fences().beforeLock(handle, spec, action, () -> !locks.owesLoss(handle));
    long number = in.unique();
    boolean blocking = in.opcode() == KernelRequest.SETLKW && action != LockAction.UNLOCK;
    Pending entry = defer(t, number, blocking || !vfs.waits().isHard());

    Call call = new Call(number, t.memory().pid(), handle, spec, action, onGranted);
    LockOperation operation = null;
    try {
      operation = locks.set(handle, spec, action, blocking, code -> onResult(call, code));
    } finally {
      if (operation == null) {
        // The handle's locks were lost, or this is a bug. In both cases the kernel waits for an
        // answer.
        answer(number, ErrorCode.IO_ERROR);
      }
    }
    onBegun(entry, operation);
  }

  private void onBegun(Pending entry, LockOperation operation) {
    synchronized (entry) {
      entry.operations.add(operation);
      if (entry.interrupted) {
        locks.interrupt(operation);
      }
    }
  }

  private void onResult(Call call, ErrorCode code) {
    if (code == ErrorCode.DEADLOCK) {
      circles.execute(() -> onCircle(call));
    } else {
      finish(call, code);
    }
  }

  private void finish(Call call, ErrorCode code) {
    if (code.isOk()) {
      call.onGranted.run();
    } else {
      frame.mappings().onLockRefused(call.spec, call.action);
    }
    answer(call.number, code);
  }

  /** The wait would close a circle. Unless its owner is a process, it asks to wait all the same. */
  private void onCircle(Call call) {
    Pending entry = pending.get(call.number);
    Consumer<ErrorCode> done = code -> finish(call, code);
    LockOwnerKind owner = LockOwnerKind.of(call.thread);
    if (entry == null || owner == LockOwnerKind.PROCESS) {
      done.accept(ErrorCode.DEADLOCK);
      return;
    }
    try {
      LockSpec patient = call.spec.withCircleNs(owner.circleNs());
      onBegun(entry, locks.set(call.handle, patient, call.action, true, done));
    } catch (Outcome _) {
      done.accept(ErrorCode.IO_ERROR);
    }
  }

  /** Replies to the kernel, unless that is done. Any thread may call. */
  private void answer(long number, ErrorCode code) {
    answer(number, reply -> reply.errno(RequestFrame.errno(code)));
  }

  private void answer(long number, Consumer<FuseReply> reply) {
    Pending entry = pending.remove(number);
    if (entry == null) {
      return;
    }
    reply.accept(replies.get().begin(number));
    entry.onAnswered.run();
    unanswered.decrementAndGet();
  }

  /** The caller of any request has got a signal. {@link WaitingPrograms} must know that already. */
  void onInterrupt(long number) {
    Pending entry = pending.get(number);
    if (entry == null) {
      return;
    }
    if (entry.interruptible) {
      cancel(entry);
    }
    watch(number, vfs.clock().nowNs());
  }

  /**
   * Lets a killed program go while lockd does not answer. A lock that it may have got ends when its
   * file is closed.
   */
  private void watch(long number, long signalledNs) {
    CompletableFuture.delayedExecutor(CallWait.LOOK_NS, TimeUnit.NANOSECONDS, circles)
        .execute(() -> {
          Pending entry = pending.get(number);
          if (entry != null && programs.hasLeft(entry.thread, signalledNs)) {
            giveUp(number, entry);
          } else if (entry != null) {
            watch(number, signalledNs);
          }
        });
  }

  private void giveUp(long number, Pending entry) {
    cancel(entry);
    answer(number, ErrorCode.TIMED_OUT);
  }

  private void cancel(Pending entry) {
    synchronized (entry) {
      entry.interrupted = true;
      entry.operations.forEach(locks::interrupt);
    }
  }

  void getlk(FuseThread t, FuseRequest in) throws Outcome {
    LockAction action = action(in.lockType());
    LockSpec spec = in.lock(frame.inode(in.node()));
    long number = in.unique();
    defer(t, number, false);
    locks.test(
        spec,
        action,
        () -> pending.containsKey(number),
        (code, found) -> {
          if (code.isOk()) {
            answer(number, reply -> answerTest(reply, found));
          } else {
            answer(number, code);
          }
        });
  }

  private static void answerTest(FuseReply reply, FileLockRow found) {
    if (found == null) {
      reply.lock(0, 0, F_UNLCK, 0);
    } else {
      long last = found.getEnd() == Long.MAX_VALUE ? Long.MAX_VALUE : found.getEnd() - 1;
      reply.lock(found.getStart(), last, found.getWrite() ? F_WRLCK : F_RDLCK, found.getPid());
    }
  }

  private static LockAction action(int type) throws Outcome {
    return switch (type) {
      case F_RDLCK -> LockAction.LOCK_READ;
      case F_WRLCK -> LockAction.LOCK_WRITE;
      case F_UNLCK -> LockAction.UNLOCK;
      default -> throw new Outcome(ErrorCode.INVALID_ARGUMENT, "lock type " + type);
    };
  }

  // ---- closing descriptors

  /**
   * A descriptor is closed, which ends all fcntl locks of its process on the file. If it is the
   * last descriptor, the locks of the open file end too, but the kernel sends RELEASE for that only
   * after close(2) has returned.
   */
  void onFlush(KernelRequest flush) {
    locks.drop(frame.inode(flush.node()), flush.closingOwner());
    locks.descriptorClosed(flush.handle());
  }

  // ---- the end

  /** Interrupts all waiting requests, because after the unmount the kernel no longer does. */
  void interruptAll() {
    pending.forEach(this::giveUp);
  }

  /**
   * Waits until every request is answered; false if that takes too long. Until then the channel
   * must stay open.
   */
  boolean awaitIdle(long timeoutNs) {
    long deadlineNs = System.nanoTime() + timeoutNs;
    while (unanswered.get() != 0 && System.nanoTime() - deadlineNs < 0) {
      LockSupport.parkNanos(POLL_NS);
    }
    return unanswered.get() == 0;
  }
}
