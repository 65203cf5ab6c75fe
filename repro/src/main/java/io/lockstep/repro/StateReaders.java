package io.lockstep.repro;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Threads that read one master as fast as they can. Each answer must be the old state or the new
 * one, whole. A master may also have the reader ask again, and the reader counts how long that
 * takes. Guarded by its own lock.
 */
final class StateReaders {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(2);
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(1);
  private static final Request VOLUMES =
      Request.newBuilder()
          .setStaleOk(true)
          .setListVolumes(ListVolumes.getDefaultInstance())
          .build();

  /**
   * What the readers saw. Immutable.
   *
   * @param old whole answers from the old state
   * @param fresh whole answers from the new state
   * @param partial answers that are neither
   * @param first the first of those in words
   * @param worstWaitNs the longest time from a question to its answer, once the master had answered
   */
  record Seen(long old, long fresh, long partial, String first, long worstWaitNs) {
    static final Seen NOTHING = new Seen(0, 0, 0, "", 0);

    private Seen plus(boolean isFresh, long waitNs) {
      return new Seen(
          isFresh ? old : old + 1,
          isFresh ? fresh + 1 : fresh,
          partial,
          first,
          Math.max(worstWaitNs, waitNs));
    }

    private Seen plusPartial(String what) {
      return new Seen(old, fresh, partial + 1, partial == 0 ? what : first, worstWaitNs);
    }
  }

  private final Peer master;
  private final Request listing;
  private final ReadDirectoryReply before;
  private final ReadDirectoryReply after;
  private final List<Thread> threads = new ArrayList<>();
  private final Object lock = new Object();

  @GuardedBy("lock")
  private Seen seen = Seen.NOTHING;

  private volatile boolean stopped;

  /**
   * @param listing lists a directory, which is {@code before} in the old state and {@code after} in
   *     the new one
   */
  StateReaders(Peer master, Request listing, ReadDirectoryReply before, ReadDirectoryReply after) {
    this.master = master;
    this.listing = listing;
    this.before = before;
    this.after = after;
  }

  void start(int count) {
    for (int i = 0; i < count; i++) {
      Thread thread = new Thread(this::readUntilStopped, "reader-" + i);
      thread.setDaemon(true);
      thread.start();
      threads.add(thread);
    }
  }

  Seen seen() {
    synchronized (lock) {
      return seen;
    }
  }

  Seen stop() throws InterruptedException {
    stopped = true;
    for (Thread thread : threads) {
      thread.join();
    }
    return seen();
  }

  private void readUntilStopped() {
    boolean answered = false;
    while (!stopped) {
      long startNs = System.nanoTime();
      Reply names = ask(listing);
      // While the master starts, nobody can answer.
      long waitNs = answered ? System.nanoTime() - startNs : 0;
      Reply volumes = ask(VOLUMES);
      if (names != null) {
        answered = true;
        judge(names, waitNs);
      }
      if (volumes != null && volumes.getListVolumes().getVolumesCount() != 1) {
        onPartial("partial read: the list of volumes is empty");
      }
    }
  }

  /** Asks until there is an answer. Null if the readers are stopped before. */
  private Reply ask(Request request) {
    while (!stopped) {
      try {
        Reply reply = Calls.awaitAny(master, request, Payload.EMPTY, ASK_NS).reply();
        ErrorCode code = Replies.code(reply);
        // A master that fails says IO_ERROR with its last breath.
        if (code.advice() != ErrorCode.Advice.RETRY && code != ErrorCode.IO_ERROR) {
          return reply;
        }
      } catch (Outcome _) {
        // No answer: ask again.
      }
      LockSupport.parkNanos(PAUSE_NS);
    }
    return null;
  }

  private void judge(Reply reply, long waitNs) {
    ReadDirectoryReply found = reply.getReadDirectory();
    boolean isFresh = found.equals(after);
    if (!Replies.isOk(reply)) {
      onPartial("partial read: the directory is not there (" + Replies.code(reply) + ")");
    } else if (!isFresh && !found.equals(before)) {
      onPartial(
          "partial read: the directory has "
              + found.getEntriesCount()
              + " of "
              + after.getEntriesCount()
              + " names");
    } else {
      synchronized (lock) {
        seen = seen.plus(isFresh, waitNs);
      }
    }
  }

  private void onPartial(String what) {
    synchronized (lock) {
      seen = seen.plusPartial(what);
    }
  }
}
