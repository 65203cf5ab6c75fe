package io.lockstep.tools.cluster;

import io.lockstep.core.ErrorCode;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatObject;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Checks whether one process answers. Several probes can run at the same time. Any answer counts,
 * also a refusal. Immutable.
 */
public final class Probe {
  /** A process that needs longer counts as not answering. */
  public static final long ANSWER_NS = TimeUnit.SECONDS.toNanos(3);

  /** How long a master may refuse connections before it counts as dead. */
  private static final long START_NS = TimeUnit.SECONDS.toNanos(2);

  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Added because the transport has a deadline of its own, which should end the call first. */
  private static final long SLACK_NS = TimeUnit.SECONDS.toNanos(1);

  private static final Request MASTER =
      Request.newBuilder().setGetVolume(GetVolume.getDefaultInstance()).build();
  private static final Request STORAGE =
      Request.newBuilder().setStatObject(StatObject.getDefaultInstance()).build();

  private final CompletableFuture<ProcessState> state;

  private Probe(CompletableFuture<ProcessState> state, long waitNs) {
    this.state =
        state.completeOnTimeout(
            ProcessState.NOT_ANSWERING, waitNs + SLACK_NS, TimeUnit.NANOSECONDS);
  }

  /** Probes the master at {@code address}. */
  public static Probe master(AdminConnection connection, String address) {
    return ask(connection, address, MASTER, ANSWER_NS);
  }

  /**
   * The state of the master that is best off. While connections are refused, this asks again for a
   * while, because the master may just be starting.
   *
   * @param waitNs how long a master may be silent
   */
  public static ProcessState masters(
      AdminConnection connection, List<String> addresses, long waitNs) {
    long deadlineNs = System.nanoTime() + START_NS;
    while (true) {
      List<Probe> probes =
          addresses.stream().map(each -> ask(connection, each, MASTER, waitNs)).toList();
      ProcessState best = best(probes);
      if (best != ProcessState.DEAD || System.nanoTime() - deadlineNs >= 0) {
        return best;
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }

  /**
   * Does not wait for the others once one runs: nothing answers at the former address of a master.
   */
  private static ProcessState best(List<Probe> probes) {
    CompletableFuture<ProcessState> best = new CompletableFuture<>();
    for (Probe probe : probes) {
      probe.state.thenAccept(state -> {
        if (state == ProcessState.RUNNING) {
          best.complete(state);
        } else if (probes.stream().allMatch(each -> each.state.isDone())) {
          best.complete(Collections.min(probes.stream().map(Probe::await).toList()));
        }
      });
    }
    return best.join();
  }

  /** Probes the storage daemon at {@code address}. */
  public static Probe storage(AdminConnection connection, String address) {
    return ask(connection, address, STORAGE, ANSWER_NS);
  }

  /** Probes any process, with an empty request, which every role may send. */
  public static Probe any(AdminConnection connection, String address) {
    return ask(connection, address, Request.getDefaultInstance(), ANSWER_NS);
  }

  private static Probe ask(
      AdminConnection connection, String address, Request question, long waitNs) {
    CompletableFuture<ProcessState> state = new CompletableFuture<>();
    connection
        .peer(address)
        .call(
            question,
            Payload.EMPTY,
            waitNs,
            (reply, payload) -> {
              payload.release();
              state.complete(judge(reply));
            });
    return new Probe(state, waitNs);
  }

  /** Only a refused connection proves that the process is dead; a time-out means silence. */
  static ProcessState judge(Reply reply) {
    ErrorCode code = Replies.code(reply);
    if (code == ErrorCode.DISCONNECTED && reply.getMessage().contains("refused")) {
      return ProcessState.DEAD;
    }
    boolean silent = code == ErrorCode.DISCONNECTED || code == ErrorCode.TIMED_OUT;
    return silent ? ProcessState.NOT_ANSWERING : ProcessState.RUNNING;
  }

  /** Waits for the answer, at most until the deadline. */
  public ProcessState await() {
    return state.join();
  }
}
