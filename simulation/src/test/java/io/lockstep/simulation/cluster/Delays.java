package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;

/** Holds back requests or answers of any process, chosen by their address and content. */
final class Delays {
  record Delay(BiPredicate<String, Request> applies, boolean answers, List<Runnable> late) {}

  private final List<Delay> delays = new ArrayList<>();
  private final List<Delay> refusals = new ArrayList<>();

  /** Turns the answers to these requests into BUSY, until the result is dropped. */
  Delay refuse(BiPredicate<String, Request> applies) {
    Delay refusal = new Delay(applies, false, new ArrayList<>());
    refusals.add(refusal);
    return refusal;
  }

  Delay delay(BiPredicate<String, Request> applies) {
    return add(new Delay(applies, false, new ArrayList<>()));
  }

  Delay delayAnswers(BiPredicate<String, Request> applies) {
    return add(new Delay(applies, true, new ArrayList<>()));
  }

  private Delay add(Delay delay) {
    delays.add(delay);
    return delay;
  }

  /** Loses the delayed messages, and lets new ones pass. */
  void drop(Delay delay) {
    assertThat(delay.late).as("delayed messages").isNotEmpty();
    delays.remove(delay);
    refusals.remove(delay);
  }

  void end(Delay delay, SizeCase it) {
    drop(delay);
    it.cluster.people().after(0, "late messages", () -> delay.late.forEach(Runnable::run));
    it.pass(0.5);
  }

  PeerDirectory delaying(PeerDirectory peers) {
    return to ->
        (request, payload, timeoutNs, onReply) ->
            send(
                to,
                request,
                false,
                () ->
                    peers
                        .peer(to)
                        .call(
                            request,
                            payload,
                            timeoutNs,
                            (reply, bytes) ->
                                send(
                                    to,
                                    request,
                                    true,
                                    () ->
                                        onReply.onReply(maybeRefused(to, request, reply), bytes))));
  }

  private Reply maybeRefused(String to, Request request, Reply reply) {
    for (Delay refusal : refusals) {
      if (refusal.applies.test(to, request)) {
        refusal.late.add(() -> {});
        return Replies.failure(ErrorCode.BUSY, "refused by the test");
      }
    }
    return reply;
  }

  private void send(String to, Request request, boolean answer, Runnable message) {
    delays.stream()
        .filter(delay -> delay.answers == answer && delay.applies.test(to, request))
        .findFirst()
        .ifPresentOrElse(delay -> delay.late.add(message), message);
  }
}
