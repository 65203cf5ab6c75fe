package io.lockstep.metadata.raft;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Delays, doubles and loses the requests and answers of masters. Any thread may call it. */
final class FaultyLinks implements AutoCloseable {
  /** Longer than a leader waits for an answer, and than an election takes. */
  private static final int DELAY_MS_MAX = 2_500;

  /** The share of the messages that are lost. As many are late, and as many are doubled. */
  volatile double noise;

  private final Map<String, FaultyMachine> machines;
  private final Random random;
  private final Consumer<RaftFaults.Event> events;
  private final ScheduledThreadPoolExecutor timers =
      new ScheduledThreadPoolExecutor(1, new ThreadPoolExecutor.DiscardPolicy());

  FaultyLinks(Map<String, FaultyMachine> machines, long seed, Consumer<RaftFaults.Event> events) {
    this.machines = machines;
    this.random = new Random(seed);
    this.events = events;
  }

  Peer between(String from, String to, Peer link) {
    return (request, payload, timeoutNs, onReply) -> {
      AtomicBoolean answered = new AtomicBoolean();
      BiConsumer<Reply, byte[]> once =
          (reply, bytes) -> {
            if (!answered.getAndSet(true)) {
              onReply.onReply(reply, payload(bytes));
            }
          };
      // A real connection would break after a long silence.
      later(
          TimeUnit.NANOSECONDS.toMillis(Math.min(timeoutNs, ElectionBackoff.TIMEOUT_MAX_NS)),
          () -> once.accept(Replies.failure(ErrorCode.TIMED_OUT, "no answer"), new byte[0]));
      byte[] sent = take(payload);
      carry(from, to, () -> serve(from, to, link, request, sent, once));
    };
  }

  private void serve(
      String from,
      String to,
      Peer link,
      Request request,
      byte[] sent,
      BiConsumer<Reply, byte[]> onAnswer) {
    link.call(
        request,
        payload(sent),
        ElectionBackoff.TIMEOUT_MAX_NS,
        (reply, payload) -> {
          byte[] bytes = take(payload);
          carry(to, from, () -> onAnswer.accept(reply, bytes));
        });
  }

  private void carry(String from, String to, Runnable delivery) {
    FaultyMachine sender = machines.get(from);
    FaultyMachine receiver = machines.get(to);
    if (receiver == null || !sender.up || sender.cutOff || receiver.cutOff) {
      return;
    }
    Runnable arrival =
        () -> {
          CompletableFuture<?> _ =
              receiver
                  .pause
                  .whenOpen()
                  .thenRun(() -> {
                    if (receiver.up) {
                      delivery.run();
                    }
                  });
        };
    double draw = random.nextDouble();
    double share = noise;
    if (draw < share) {
      events.accept(RaftFaults.Event.MESSAGE_LOST);
    } else if (draw < 2 * share) {
      events.accept(RaftFaults.Event.MESSAGE_LATE);
      later(delayMs(), arrival);
    } else if (draw < 3 * share) {
      events.accept(RaftFaults.Event.MESSAGE_DOUBLED);
      later(0, arrival);
      later(delayMs(), arrival);
    } else {
      later(0, arrival);
    }
  }

  /** Short delays are more frequent than long ones. */
  private long delayMs() {
    return (long) (Math.pow(random.nextDouble(), 3) * DELAY_MS_MAX);
  }

  private void later(long delayMs, Runnable task) {
    Future<?> _ = timers.schedule(task, delayMs, TimeUnit.MILLISECONDS);
  }

  private static byte[] take(Payload payload) {
    byte[] bytes = payload.toByteArray();
    payload.release();
    return bytes;
  }

  private static Payload payload(byte[] bytes) {
    return Payload.of(ByteBuffer.wrap(bytes));
  }

  @Override
  public void close() {
    timers.shutdownNow();
  }
}
