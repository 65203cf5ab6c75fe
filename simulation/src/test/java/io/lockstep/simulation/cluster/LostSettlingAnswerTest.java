package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The master asks again soon if a member's answer to settling is lost (P1). */
class LostSettlingAnswerTest {
  private SizeCase it;
  private boolean lost;

  @AfterEach
  void close() {
    it.close();
  }

  @Test
  void fileIsBackWithinTheDeadlineOfACall() {
    it = new SizeCase(1, 3, Variants.production().withPeers((role, peers) -> losingOne(peers)));

    it.first.run(file -> file.append("synced").fsync());
    it.first.mount.host().crash();
    it.pass(12);

    assertThat(lost).isTrue();
    assertThat(it.second.content()).isEqualTo("synced");
  }

  private PeerDirectory losingOne(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          boolean loses = request.hasSettleObject() && !lost;
          peers
              .peer(address)
              .call(request, payload, timeoutNs, loses ? (reply, bytes) -> {} : onReply);
          if (loses) {
            lost = true;
            Reply none = Replies.failure(ErrorCode.TIMED_OUT, "");
            it.master()
                .host()
                .after(timeoutNs, "a timeout", () -> onReply.onReply(none, Payload.EMPTY));
          }
        };
  }
}
