package io.lockstep.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.ReadObjects;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests that the reads of a bundle succeed and fail alone. */
class ReadBundleTest {
  private Reply reply;
  private Map<Integer, byte[]> results;

  /** A read of 2 bytes fails. Each other one gets its length in all its bytes. */
  private void read(int... lengths) {
    ReadObjects.Builder bundle = ReadObjects.newBuilder();
    for (int length : lengths) {
      bundle.addReads(ReadObject.newBuilder().setLength(length));
    }
    Responder whole =
        new Responder() {
          @Override
          public void reply(Reply answer, Payload payload) {
            reply = answer;
            results = ReadBundle.results(answer, payload);
          }

          @Override
          public PeerIdentity peer() {
            return null;
          }
        };
    ReadBundle.unpack(
        Request.newBuilder().setReadObjects(bundle).build(),
        Payload.EMPTY,
        whole,
        (request, payload, responder) -> {
          byte[] bytes = new byte[request.getReadObject().getLength()];
          Arrays.fill(bytes, (byte) bytes.length);
          responder.reply(
              bytes.length == 2 ? Replies.failure(ErrorCode.CORRUPT, "") : Replies.OK,
              Payload.of(bytes));
        });
  }

  @Test
  void failedReadLeavesTheOthersTheirBytes() {
    read(1, 2, 3);
    assertThat(results).containsOnlyKeys(0, 2);
    assertThat(results.get(2)).containsExactly(3, 3, 3);
  }

  @Test
  void malformedBundlesAreRefused() {
    for (int[] lengths :
        new int[][] {{}, {-1}, {1, Limits.PAYLOAD_BYTES_MAX}, new int[Limits.AHEAD_MAX + 1]}) {
      read(lengths);
      assertThat(Replies.code(reply)).isEqualTo(ErrorCode.BAD_REQUEST);
    }
  }
}
