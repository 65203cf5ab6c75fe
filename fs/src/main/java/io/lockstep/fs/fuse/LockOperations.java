package io.lockstep.fs.fuse;

import com.kenai.jffi.MemoryIO;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.kernel.LockOwnerKind;
import io.lockstep.fs.locks.LockOperation;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Locks;
import io.lockstep.fs.vfs.OperationLog.Kind;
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
import java.util.function.LongConsumer;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;

/**
 * Serves the kernel's requests for locks. A program may wait for a lock without end, and no FUSE
 * thread waits with it (P12): the thread that receives lockd's answer replies to the kernel.
 *
 * <p>libfuse frees a request when it is answered. The interrupt function of a request is therefore
 * set before anything can answer it, and finds the request by a number that is never used again.
 *
 * <p>Guarded by the concurrent map of its requests, and each request by its own monitor.
 */
final class LockOperations {
  private static final MemoryIO MEMORY = MemoryIO.getInstance();

  // struct flock
  private static final int TYPE = 0;
  private static final int WHENCE = 2;
  private static final int START = 8;
  private static final int LENGTH = 16;
  private static final int PID = 24;
  private static final int FLOCK_BYTES = 32;

  private static final short F_RDLCK = 0;
  private static final short F_WRLCK = 1;
  private static final short F_UNLCK = 2;

  // flock(2)
  private static final int LOCK_SH = 1;
  private static final int LOCK_EX = 2;
  private static final int LOCK_NB = 4;
  private static final int LOCK_UN = 8;

  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(5);

  /** A request that the kernel waits for. */
  private static final class Pending {
    final long request;
    final int thread;

    /** Whether any signal ends it, as it ends a wait for another owner's lock. */
    final boolean interruptible;

    final Runnable onAnswered;

    /** The first try, and the one after a circle. Their threads add them in any order. */
    final List<LockOperation> operations = new ArrayList<>(2);

    final Object registration = new Object();
    boolean interrupted;

    Pending(long request, int thread, boolean interruptible, Runnable onAnswered) {
      this.request = request;
      this.thread = thread;
      this.interruptible = interruptible;
      this.onAnswered = onAnswered;
    }
  }

  /** What a thread of a program has asked for. */
  private record Call(long number, int thread, long handle, LockSpec spec, LockAction action) {}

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

  private final FuseLibrary fuse;
  private final RequestFrame frame;
  private final Vfs vfs;
  private final WaitingPrograms programs;
  private final Locks locks;
  private final Journal journal;
  private final ConcurrentHashMap<Long, Pending> pending = new ConcurrentHashMap<>();
  private final AtomicLong lastNumber = new AtomicLong();
  private final AtomicLong unanswered = new AtomicLong();
  private final Callbacks.With2 onInterrupt = this::interrupt;
  private final Pointer interruptFunction =
      Runtime.getSystemRuntime()
          .getClosureManager()
          .getClosurePointer(Callbacks.With2.class, onInterrupt);

  LockOperations(
      FuseLibrary fuse, RequestFrame frame, Vfs vfs, Journal journal, WaitingPrograms programs) {
    this.vfs = vfs;
    this.programs = programs;
    this.fuse = fuse;
    this.frame = frame;
    this.locks = vfs.locks();
    this.journal = journal;
  }

  // ---- requests

  void setlk(long request, long node, long fileInfo, long lock, int sleep) {
    frame.serve(
        Kind.SETLK,
        request,
        node,
        t -> set(t, spec(node, fileInfo, lock), action(MEMORY.getShort(lock + TYPE)), sleep));
  }

  void flock(long request, long node, long fileInfo, int operation) {
    frame.serve(
        Kind.FLOCK,
        request,
        node,
        t -> {
          long owner = FuseRequest.lockOwner(fileInfo);
          LockSpec spec =
              new LockSpec(frame.inode(node), true, owner, 0, Long.MAX_VALUE, t.memory().pid());
          LockAction action =
              switch (operation & ~LOCK_NB) {
                case LOCK_SH -> LockAction.LOCK_READ;
                case LOCK_EX -> LockAction.LOCK_WRITE;
                case LOCK_UN -> LockAction.UNLOCK;
                default ->
                    throw new Outcome(ErrorCode.INVALID_ARGUMENT, "flock operation " + operation);
              };
          int sleep = (operation & LOCK_NB) == 0 ? 1 : 0;
          set(t, spec, action, sleep);
        });
  }

  /** From here on, whoever removes the request from {@link #pending} answers it. */
  private Pending defer(FuseThread t, long number, boolean interruptible) {
    Pending entry = new Pending(t.request(), t.pid(), interruptible, journal.onDeferred());
    pending.put(number, entry);
    unanswered.incrementAndGet();
    t.replied(0);
    // The monitor keeps a look at the program from answering before this call has returned.
    synchronized (entry.registration) {
      fuse.fuse_req_interrupt_func(t.request(), interruptFunction, number);
    }
    return entry;
  }

  private void set(FuseThread t, LockSpec spec, LockAction action, int sleep) throws Outcome {
    long handle = t.memory().handle();
    frame.fences().beforeLock(handle, spec, action, () -> !locks.owesLoss(handle));
    long number = lastNumber.incrementAndGet();
    boolean blocking = sleep != 0 && action != LockAction.UNLOCK;
    Pending entry = defer(t, number, blocking || !vfs.waits().isPatient());

    Call call = new Call(number, t.memory().pid(), handle, spec, action);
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
      answer(call.number, code);
    }
  }

  /** The wait would close a circle. Unless its owner is a process, it asks to wait all the same. */
  private void onCircle(Call call) {
    Pending entry = pending.get(call.number);
    Consumer<ErrorCode> done = code -> answer(call.number, code);
    LockOwnerKind owner = LockOwnerKind.of(call.thread);
    if (entry == null || owner == LockOwnerKind.PROCESS) {
      done.accept(ErrorCode.DEADLOCK);
      return;
    }
    try {
      LockSpec patient = call.spec.withCircleNs(owner.circleNs());
      onBegun(entry, locks.set(call.handle, patient, call.action, true, done));
    } catch (Outcome e) {
      done.accept(ErrorCode.IO_ERROR);
    }
  }

  /** Replies to the kernel, unless that is done. Any thread may call. */
  private void answer(long number, ErrorCode code) {
    answer(number, request -> fuse.fuse_reply_err(request, RequestFrame.errno(code)));
  }

  private void answer(long number, LongConsumer reply) {
    Pending entry = pending.remove(number);
    if (entry == null) {
      return;
    }
    reply.accept(entry.request);
    entry.onAnswered.run();
    unanswered.decrementAndGet();
  }

  /**
   * Called by libfuse on the thread that took the interrupt; the request may be answered already.
   */
  private void interrupt(long request, long number) {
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
        .execute(
            () -> {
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
    synchronized (entry.registration) {
      answer(number, ErrorCode.TIMED_OUT);
    }
  }

  private void cancel(Pending entry) {
    synchronized (entry) {
      entry.interrupted = true;
      entry.operations.forEach(locks::interrupt);
    }
  }

  void getlk(long request, long node, long fileInfo, long lock) {
    frame.serve(
        Kind.GETLK,
        request,
        node,
        t -> {
          LockAction action = action(MEMORY.getShort(lock + TYPE));
          LockSpec spec = spec(node, fileInfo, lock);
          long number = lastNumber.incrementAndGet();
          defer(t, number, false);
          locks.test(
              spec,
              action,
              () -> pending.containsKey(number),
              (code, found) -> {
                if (code.isOk()) {
                  answer(number, asked -> answerTest(asked, found));
                } else {
                  answer(number, code);
                }
              });
        });
  }

  private void answerTest(long request, FileLockRow found) {
    Pointer lock = Runtime.getSystemRuntime().getMemoryManager().allocateDirect(FLOCK_BYTES, true);
    if (found == null) {
      lock.putShort(TYPE, F_UNLCK);
    } else {
      boolean toEnd = found.getEnd() == Long.MAX_VALUE;
      lock.putShort(TYPE, found.getWrite() ? F_WRLCK : F_RDLCK);
      lock.putShort(WHENCE, (short) 0);
      lock.putLong(START, found.getStart());
      lock.putLong(LENGTH, toEnd ? 0 : found.getEnd() - found.getStart());
      lock.putInt(PID, found.getPid());
    }
    fuse.fuse_reply_lock(request, lock.address());
  }

  private LockSpec spec(long node, long fileInfo, long lock) throws Outcome {
    long start = MEMORY.getLong(lock + START);
    long length = MEMORY.getLong(lock + LENGTH);
    long end = length == 0 ? Long.MAX_VALUE : start + length;
    if (start < 0 || end <= start) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "lock of " + length + " bytes at " + start);
    }
    int pid = MEMORY.getInt(lock + PID);
    long owner = FuseRequest.lockOwner(fileInfo);
    return new LockSpec(frame.inode(node), false, owner, start, end, pid);
  }

  private static LockAction action(short type) throws Outcome {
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
   * Waits until every request is answered; false if that takes too long. Until then libfuse needs
   * their memory.
   */
  boolean awaitIdle(long timeoutNs) {
    long deadlineNs = System.nanoTime() + timeoutNs;
    while (unanswered.get() != 0 && System.nanoTime() - deadlineNs < 0) {
      LockSupport.parkNanos(POLL_NS);
    }
    return unanswered.get() == 0;
  }
}
