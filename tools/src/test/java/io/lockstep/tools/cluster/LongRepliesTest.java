package io.lockstep.tools.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReplyPart;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class LongRepliesTest {
  private static final Request STATUS =
      Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();

  private int answers;

  private static Reply answer(int number) {
    return Reply.newBuilder()
        .setMessage(Integer.toString(number % 10).repeat(3 * Limits.HEADER_BYTES_MAX))
        .build();
  }

  private LongReplies master() {
    return new LongReplies((request, payload, responder) -> responder.reply(answer(++answers)));
  }

  private static Reply ask(LongReplies master, Request request) {
    List<Reply> replies = new ArrayList<>();
    master.onRequest(
        request,
        Payload.EMPTY,
        new Responder() {
          @Override
          public void reply(Reply reply, Payload payload) {
            replies.add(reply);
          }

          @Override
          public PeerIdentity peer() {
            return null;
          }
        });
    assertThat(replies.get(0).getSerializedSize()).isLessThan(Limits.HEADER_BYTES_MAX);
    return replies.get(0);
  }

  @Test
  void allPartsAreOfOneAnswer() throws Outcome {
    LongReplies master = master();
    assertThat(LongReplies.fetch(STATUS, each -> ask(master, each))).isEqualTo(answer(1));
  }

  @Test
  void newLeaderAnswersFromTheBeginning() throws Outcome {
    LongReplies old = master();
    LongReplies next = master();
    assertThat(LongReplies.fetch(STATUS, each -> ask(answers == 0 ? old : next, each)))
        .isEqualTo(answer(2));
  }

  @Test
  void abandonedAnswersAreDropped() {
    LongReplies master = master();
    Request first = STATUS.toBuilder().setPart(ReplyPart.getDefaultInstance()).build();
    long id = ask(master, first).getPart().getId();
    for (int i = 0; i < 12; i++) {
      ask(master, first);
    }
    Request second =
        STATUS.toBuilder().setPart(ReplyPart.newBuilder().setId(id).setOffset(1)).build();
    assertThat(ask(master, second).getPart().getOffset()).isZero();
  }
}
