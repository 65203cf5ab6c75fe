package io.lockstep.fs.kernel;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OperationLog.Kind;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;

/**
 * Recognizes the requests that the kernel sends after an asynchronous direct write has failed, and
 * that must not be executed.
 *
 * <p>The later pieces of an append are under way already. They would take the place of the piece
 * that failed.
 *
 * <p>The kernel also rolls the write back: it truncates the file to the size that it knows, which
 * would cut off what other mounts have added. That request is the same as one of ftruncate(2). The
 * kernel's stack of the calling thread tells them apart, but only root may read it. Without it, a
 * truncation counts as a rollback if it is the thread's next request after a failed direct write.
 * ftruncate(2) nearly always asks for an extended attribute first.
 *
 * <p>Guarded by its concurrent map.
 */
final class FailedWrites {
  private static final int KEPT = 4096;
  private static final int STACK_TRIES = 20;
  private static final long STACK_PAUSE_NS = TimeUnit.MICROSECONDS.toNanos(50);

  private record Writer(int thread, long node) {}

  private record Failure(Write write, ErrorCode code, long number) {}

  private final Map<Writer, Failure> latest = new ConcurrentHashMap<>();
  private final AtomicLong count = new AtomicLong();
  private final IntFunction<String> stacks;

  /**
   * @param stacks as {@link #stackOf}
   */
  FailedWrites(IntFunction<String> stacks) {
    this.stacks = stacks;
  }

  void onFailed(Write write, ErrorCode code) {
    if (write.route() == Write.Route.DIRECT) {
      long number = count.incrementAndGet();
      latest.put(new Writer(write.thread(), write.node()), new Failure(write, code, number));
      if (latest.size() > 2 * KEPT) {
        latest.values().removeIf(failure -> failure.number < number - KEPT);
      }
    }
  }

  /** Forgets the failure of a thread that has returned to its program. */
  void onRequest(int thread, Kind kind, long node) {
    // Reads and writes may have been submitted before the write that failed.
    boolean returned = kind != Kind.READ && kind != Kind.WRITE && kind != Kind.SETATTR;
    // All threads of other namespaces are 0, so only the question of ftruncate(2) counts for them.
    if (returned && (thread != 0 || kind == Kind.GETXATTR) && !latest.isEmpty()) {
      latest.remove(new Writer(thread, node));
    }
  }

  /** Fails if this is the next piece of an append that has failed. */
  void checkPiece(Write write) throws Outcome {
    Writer writer = new Writer(write.thread(), write.node());
    Failure failure = write.append() ? latest.remove(writer) : null;
    if (failure != null && failure.write.bytes().end() == write.bytes().offset()) {
      throw new Outcome(failure.code, "an earlier piece of this append has failed");
    }
  }

  /** Whether a truncation through this handle is the kernel's own. Forgets the failure. */
  boolean takeRollback(int thread, long node, long handle) {
    Failure failure = latest.remove(new Writer(thread, node));
    boolean followsFailure = failure != null && failure.write.handle() == handle;
    String stack = stacks.apply(thread);
    return stack.contains("fuse_direct_IO") || (followsFailure && !stack.contains("notify_change"));
  }

  /** The kernel's functions in which a thread waits for an answer; empty if they are not known. */
  static String stackOf(int thread) {
    try {
      for (int i = 0; i < STACK_TRIES; i++) {
        String stack =
            Files.readString(Path.of("/proc/" + thread + "/stack"), StandardCharsets.ISO_8859_1);
        if (stack.contains("fuse_")) {
          return stack;
        }
        // The thread has not fallen asleep yet.
        LockSupport.parkNanos(STACK_PAUSE_NS);
      }
      return "";
    } catch (IOException e) {
      return "";
    }
  }
}
