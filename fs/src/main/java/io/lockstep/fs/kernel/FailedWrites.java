package io.lockstep.fs.kernel;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog.Kind;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Recognizes the requests that the kernel sends after an asynchronous direct write has failed, and
 * that must not be executed.
 *
 * <p>The later pieces of an append are under way already. They would take the place of the piece
 * that failed.
 *
 * <p>The kernel also rolls the write back: it truncates the file to the size that it knows, which
 * would cut off what other mounts have added. That request is the same as one of ftruncate(2). If
 * /proc does not show the {@link Sender}, there are two hints. A rollback may follow a write that
 * was seen to fail. And ftruncate(2) usually announces itself by asking for the file's
 * capabilities, which a write past the pages never does.
 *
 * <p>Guarded by its concurrent map.
 */
final class FailedWrites {
  private static final int KEPT = 4096;

  /** Reads and writes may have been submitted earlier. The others are parts of a truncation. */
  private static final Set<Kind> WITHIN_A_CALL =
      Set.of(Kind.READ, Kind.WRITE, Kind.GETXATTR, Kind.REMOVEXATTR, Kind.SETATTR);

  private record Writer(int thread, long node) {}

  /** The last thing that a thread did to a file: a write that failed, or else an announcement. */
  private record Event(@Nullable Write failed, ErrorCode code, long number) {}

  private final Map<Writer, Event> latest = new ConcurrentHashMap<>();
  private final AtomicLong count = new AtomicLong();
  private final IntFunction<Sender> senders;

  /**
   * @param senders as {@link Sender#of}
   */
  FailedWrites(IntFunction<Sender> senders) {
    this.senders = senders;
  }

  void onFailed(Write write, ErrorCode code) {
    if (write.route() == Write.Route.DIRECT) {
      note(new Writer(write.thread(), write.node()), write, code);
    }
  }

  void onAnnounced(int thread, long node) {
    note(new Writer(thread, node), null, ErrorCode.OK);
  }

  private void note(Writer writer, @Nullable Write failed, ErrorCode code) {
    long number = count.incrementAndGet();
    latest.put(writer, new Event(failed, code, number));
    if (latest.size() > 2 * KEPT) {
      latest.values().removeIf(event -> event.number < number - KEPT);
    }
  }

  /** Forgets what a thread did before it returned to its program. */
  void onRequest(int thread, Kind kind, long node) {
    // All threads of other namespaces are 0.
    if (thread != 0 && !WITHIN_A_CALL.contains(kind) && !latest.isEmpty()) {
      latest.remove(new Writer(thread, node));
    }
  }

  /** Fails if this is the next piece of an append that has failed. */
  void checkPiece(Write write) throws Outcome {
    Writer writer = new Writer(write.thread(), write.node());
    Event last =
        write.append() || write.route() == Write.Route.PAGES ? latest.remove(writer) : null;
    Write failed = last != null && write.append() ? last.failed : null;
    if (failed != null && failed.bytes().end() == write.bytes().offset()) {
      throw new Outcome(last.code, "an earlier piece of this append has failed");
    }
  }

  /** Judges a truncation through this handle, and forgets what led to it. */
  Sender onTruncation(int thread, long node, long handle) {
    Event last = latest.remove(new Writer(thread, node));
    Sender seen = senders.apply(thread);
    if (seen != Sender.UNKNOWN || last == null) {
      return seen;
    }
    if (last.failed == null) {
      return Sender.PROGRAM;
    }
    return last.failed.handle() == handle ? Sender.KERNEL : Sender.UNKNOWN;
  }
}
