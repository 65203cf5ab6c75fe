package io.lockstep.metadata.raft;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.posix.ChangeTimes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Packs operations into log entries. If no entry is under way, an operation is proposed at once.
 * Operations that arrive while an entry is under way wait, and form the next entry together. One
 * entry costs one sync of the log and one batch of the store, however many operations it carries.
 *
 * <p>An entry takes only a few changes of names from each session, so that a session which floods
 * the log does not make others wait for all of its changes. Its further changes keep their order,
 * and are logged as if they had arrived later.
 *
 * <p>Confined to the commit agent, but for {@link #submit}.
 */
public final class GroupCommit {
  /** Receives the result of an operation, exactly once, on any thread. */
  public interface Done {
    void onDone(Reply reply);
  }

  private static final int OPERATIONS_MAX = 512;

  /** Changes of names that one session may have in one entry. */
  static final int SHARE_MAX = 16;

  /**
   * An entry stays below 1 MiB with all that is added to its operations. After a kill, Ratis cannot
   * read a log whose last segment has a larger one.
   */
  private static final int ENTRY_BYTES_MAX = (1 << 20) - (64 << 10);

  private static final int WAITING_MAX = 8192;

  private record Waiting(LogOperation.Builder operation, int sizeBytes, Done done) {}

  private final Agent agent;
  private final ReplicatedLog log;
  private final int entriesInFlightMax;
  private final ArrayDeque<Waiting> waiting = new ArrayDeque<>();
  private int entriesInFlight;

  /** Operations in the agent's inbox or in {@code waiting}. Only they need the end of an entry. */
  private final AtomicInteger unproposed = new AtomicInteger();

  private final AtomicLong entries = new AtomicLong();
  private final AtomicLong operations = new AtomicLong();

  public GroupCommit(Agent agent, ReplicatedLog log, int entriesInFlightMax) {
    this.agent = agent;
    this.log = log;
    this.entriesInFlightMax = entriesInFlightMax;
  }

  /**
   * Submits an operation to the log, from any thread. Its time is set when its entry is made.
   *
   * @param done always called; at once with BUSY if too many operations are waiting
   */
  public void submit(LogOperation.Builder operation, Done done) {
    unproposed.incrementAndGet();
    if (!agent.execute(() -> add(operation, done))) {
      refuse(done, ErrorCode.BUSY, "too many operations are waiting for the log");
    }
  }

  private void refuse(Done done, ErrorCode code, String message) {
    unproposed.decrementAndGet();
    done.onDone(Replies.failure(code, message));
  }

  private void add(LogOperation.Builder operation, Done done) {
    if (waiting.size() >= WAITING_MAX) {
      refuse(done, ErrorCode.BUSY, "too many operations are waiting for the log");
      return;
    }
    int sizeBytes = operation.build().getSerializedSize();
    if (sizeBytes > ENTRY_BYTES_MAX) {
      refuse(
          done,
          ErrorCode.BAD_REQUEST,
          "the request has " + sizeBytes + " bytes, the log takes " + ENTRY_BYTES_MAX);
      return;
    }
    waiting.add(new Waiting(operation, sizeBytes, done));
    if (entriesInFlight == 0) {
      // Operations that are already in the inbox behind this one join the same entry.
      if (!agent.execute(this::maybePropose)) {
        maybePropose();
      }
    }
  }

  private void maybePropose() {
    while (!waiting.isEmpty() && entriesInFlight < entriesInFlightMax) {
      propose();
    }
  }

  private void propose() {
    LogEntry.Builder entry = LogEntry.newBuilder().setVersion(log.level());
    List<Done> dones = new ArrayList<>();
    long nowNs = agent.clock().wallTimeNs();
    for (Waiting next : takeForEntry()) {
      // Until here, an operation has the time that it must follow, or 0 (P27).
      long timeNs = ChangeTimes.after(next.operation().getWallTimeNs(), nowNs);
      entry.addOperations(next.operation().setWallTimeNs(timeNs));
      dones.add(next.done());
    }
    entriesInFlight++;
    unproposed.addAndGet(-dones.size());
    entries.incrementAndGet();
    operations.addAndGet(dones.size());
    log.propose(
        entry.build(),
        new ReplicatedLog.Handler() {
          @Override
          public void onExecuted(List<Reply> replies) {
            landed();
            for (int i = 0; i < dones.size(); i++) {
              dones.get(i).onDone(replies.get(i));
            }
          }

          @Override
          public void onFailed(ErrorCode code, String message) {
            landed();
            dones.forEach(done -> done.onDone(Replies.failure(code, message)));
          }
        });
  }

  private List<Waiting> takeForEntry() {
    List<Waiting> taken = new ArrayList<>();
    ArrayDeque<Waiting> passed = new ArrayDeque<>();
    Map<Long, Integer> shares = new HashMap<>();
    int bytes = 0;
    while (!waiting.isEmpty()
        && taken.size() < OPERATIONS_MAX
        && bytes + waiting.peek().sizeBytes() <= ENTRY_BYTES_MAX) {
      Waiting next = waiting.remove();
      // The master's own operations have no session, and nothing overtakes them.
      long session = next.operation().hasMutation() ? next.operation().getSession() : 0;
      if (session != 0 && shares.merge(session, 1, Integer::sum) > SHARE_MAX) {
        passed.add(next);
      } else {
        bytes += next.sizeBytes();
        taken.add(next);
      }
    }
    passed.descendingIterator().forEachRemaining(waiting::addFirst);
    return taken;
  }

  private void landed() {
    // Scheduled as a timer, because a timer is not lost when the inbox is full.
    agent.scheduleLazily(
        () -> {
          entriesInFlight--;
          maybePropose();
        },
        () -> unproposed.get() > 0);
  }

  /** The number of entries and operations proposed so far. */
  public Counts counts() {
    return new Counts(entries.get(), operations.get());
  }

  /** The number of proposed entries, and of the operations in them. */
  public record Counts(long entries, long operations) {}
}
