package io.lockstep.fs.fuse;

import io.lockstep.core.Clock;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.kernel.ThreadExitState;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;

/**
 * Decides whether a program still needs the answer to a request that waits for the cluster (I10).
 * Once the mount has read a request, not even SIGKILL frees its caller without an answer. Guarded
 * by its atomic arrays.
 */
final class WaitingPrograms {
  /** A signal to a program that /proc hides may be fatal, so its call gets this deadline. */
  static final long HIDDEN_NS = Times.DEFAULT.operationNs();

  private static final int RECENT = 4096;

  private final Clock clock;
  private final BooleanSupplier connected;
  private final IntFunction<ThreadExitState> fates;
  private final IntPredicate exists;
  private final BooleanSupplier shuttingDown;

  /** The numbers of recently interrupted requests. */
  private final AtomicLongArray interrupts = new AtomicLongArray(RECENT);

  /** Threads that were found dying. One whose number is used again only gets an early look. */
  private final AtomicLongArray dying = new AtomicLongArray(RECENT);

  /** Threads whose call has failed for a shutdown, each plus one: a write-back has thread 0. */
  private final AtomicLongArray dismissed = new AtomicLongArray(RECENT);

  /**
   * @param exists whether there is such a thread, even if /proc hides it
   */
  WaitingPrograms(
      Clock clock,
      BooleanSupplier connected,
      IntFunction<ThreadExitState> fates,
      IntPredicate exists,
      BooleanSupplier shuttingDown) {
    this.clock = clock;
    this.connected = connected;
    this.fates = fates;
    this.exists = exists;
    this.shuttingDown = shuttingDown;
  }

  void onInterrupt(long request) {
    interrupts.set(index(request / 2), request);
  }

  boolean wasInterrupted(long request) {
    return interrupts.get(index(request / 2)) == request;
  }

  /** Whether a thread that got a signal at this time has to be let go. */
  boolean hasLeft(int thread, long signalledNs) {
    ThreadExitState fate = fates.apply(thread);
    return fate == ThreadExitState.KILLED
        || (fate == ThreadExitState.UNSEEN && isOverdue(signalledNs));
  }

  private boolean isOverdue(long signalledNs) {
    return clock.nowNs() - signalledNs >= HIDDEN_NS;
  }

  /** The program of whichever request is in this memory. */
  CallWait.Program of(KernelRequest memory) {
    return new Served(memory);
  }

  private static int index(long number) {
    return Math.floorMod(number, RECENT);
  }

  /** Confined to the thread of its memory. */
  private final class Served implements CallWait.Program {
    private final KernelRequest request;

    /** The last request that was found interrupted. */
    private long signalled;

    private long signalledNs;

    /** The last request that was found waiting. */
    private long waiting;

    private long waitingNs;

    Served(KernelRequest request) {
      this.request = request;
    }

    @Override
    public boolean hasJustLeft() {
      return request.pid() != 0 && dying.get(index(request.pid())) == request.pid();
    }

    @Override
    public boolean hasLeft() {
      if (!connected.getAsBoolean() || holdsUpShutdown()) {
        return true;
      }
      if (!request.hasCaller() || request.isMappedWrite()) {
        // Nobody would repeat it.
        return false;
      }
      int thread = request.pid();
      ThreadExitState fate = fates.apply(thread);
      dying.set(index(thread), fate == ThreadExitState.KILLED ? thread : 0);
      if (fate != ThreadExitState.UNSEEN) {
        return fate == ThreadExitState.KILLED;
      }
      if (request.opcode() == KernelRequest.READ && request.usesPages()) {
        // A failure in a page fault is SIGBUS. But a read ahead may outlive its program.
        return thread != 0 && !exists.test(thread);
      }
      long number = request.unique();
      if (signalled != number && wasInterrupted(number)) {
        signalled = number;
        signalledNs = clock.nowNs();
      }
      return signalled == number && isOverdue(signalledNs);
    }

    /**
     * No signal reaches a service that is already exiting, and systemd would wait six minutes for
     * it. A thread waits out the deadline only once, however many files it closes.
     */
    private boolean holdsUpShutdown() {
      if (waiting != request.unique()) {
        waiting = request.unique();
        waitingNs = clock.nowNs();
      }
      int thread = request.pid();
      boolean late = isOverdue(waitingNs) || dismissed.get(index(thread)) == thread + 1L;
      if (!late || !request.hasCaller() || !shuttingDown.getAsBoolean()) {
        return false;
      }
      dismissed.set(index(thread), thread + 1L);
      return true;
    }
  }
}
