package io.lockstep.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.WriteObject;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class WriteBundleTest {
  private record Received(Request request, Payload payload, Responder responder) {}

  /** The bytes 1, 2 and 3, in two buffers. */
  private final CountedPayload payload = new CountedPayload();

  private final List<Received> writes = new ArrayList<>();
  private final List<Reply> replies = new ArrayList<>();

  private static List<WriteBundle.Part> parts(int... lengths) {
    return Arrays.stream(lengths)
        .mapToObj(length ->
            new WriteBundle.Part(
                WriteObject.newBuilder().setOffset(length).build(), Payload.of(new byte[length])))
        .toList();
  }

  private void unpack(int... lengths) {
    WriteBundle.unpack(
        WriteBundle.request(parts(lengths)).toBuilder().setTimeoutMs(77).build(),
        payload,
        new LocalResponder(null, (reply, bytes) -> replies.add(reply)),
        (request, bytes, responder) -> writes.add(new Received(request, bytes, responder)));
  }

  @Test
  void eachWriteGetsItsBytesAndTheTimeout() {
    unpack(2, 0, 1);
    assertThat(writes)
        .extracting(write -> write.payload.toByteArray())
        .containsExactly(new byte[] {1, 2}, new byte[0], new byte[] {3});
    assertThat(writes)
        .allMatch(write -> write.request.getTimeoutMs() == 77)
        .extracting(write -> write.request.getWriteObject().getOffset())
        .containsExactly(2L, 0L, 1L);
  }

  @Test
  void bytesLiveUntilTheLastWriteHasReleasedThem() {
    unpack(2, 1);
    writes.get(0).payload.release();
    assertThat(payload.references()).isOne();
    writes.get(1).payload.release();
    assertThat(payload.references()).isZero();
  }

  @Test
  void answerWaitsForAllWritesAndHasTheirOrder() {
    unpack(2, 1);
    writes.get(1).responder.fail(ErrorCode.STALE_TOKEN, "");
    writes.get(1).responder.ok();
    assertThat(replies).as("a second answer to one write is discarded").isEmpty();
    writes.get(0).responder.ok();
    assertThat(Replies.code(WriteBundle.replyTo(0, replies.get(0)))).isEqualTo(ErrorCode.OK);
    assertThat(Replies.code(WriteBundle.replyTo(1, replies.get(0))))
        .isEqualTo(ErrorCode.STALE_TOKEN);
  }

  @Test
  void writeThatTheAnswerDoesNotNameHasFailed() {
    assertThat(Replies.code(WriteBundle.replyTo(0, Replies.OK))).isEqualTo(ErrorCode.IO_ERROR);
    Reply late = Replies.failure(ErrorCode.TIMED_OUT, "");
    assertThat(WriteBundle.replyTo(0, late)).isEqualTo(late);
  }

  @Test
  void malformedBundleWritesNothing() {
    int[] tooMany = new int[WriteBundle.WRITES_MAX + 1];
    tooMany[0] = 3;
    for (int[] lengths : List.of(new int[0], new int[] {2}, new int[] {2, 2}, tooMany)) {
      payload.retain();
      unpack(lengths);
    }
    assertThat(replies).hasSize(4).allMatch(reply -> Replies.code(reply) == ErrorCode.BAD_REQUEST);
    assertThat(writes).isEmpty();
    assertThat(payload.references()).isOne();
  }
}
