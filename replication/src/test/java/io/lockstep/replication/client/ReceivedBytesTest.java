package io.lockstep.replication.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.lockstep.core.Outcome;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.wire.Payload;
import io.lockstep.wire.netty.ByteBufPayload;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Reads whose answers arrive in direct memory, as they do from a socket. */
class ReceivedBytesTest extends ClientCase {
  private final List<ByteBuf> answers = new ArrayList<>();
  private Runnable beforeAnswer = () -> {};
  private Opened opened;

  @BeforeEach
  void openFile() throws Outcome {
    CoherenceRules rules =
        new CoherenceRules() {
          @Override
          public boolean mayAnswer(long begun, long now) {
            beforeAnswer.run();
            return super.mayAnswer(begun, now);
          }
        };
    opened =
        openWith(
            cluster.mount(ReplicationOptions.DEFAULT, ReadBesideWriteTest.hooks(rules)), "old");
    cluster.members.forEach(member -> member.readPayload = this::direct);
  }

  private Payload direct(byte[] bytes) {
    ByteBuf answer = Unpooled.directBuffer().writeBytes(bytes);
    answers.add(answer);
    return ByteBufPayload.of(answer);
  }

  @AfterEach
  void allAnswersAreReleased() {
    assertThat(answers).isNotEmpty().allMatch(answer -> answer.refCnt() == 0);
  }

  @Test
  void wholeAnswerIsNotCopied() throws Outcome {
    byte[] target = new byte[3];
    try (ReceivedBytes received = new ReceivedBytes(3)) {
      assertThat(opened.file().read(0, ByteBuffer.wrap(target), received)).isEqualTo(3);
      assertThat(received.bytes()).isEqualTo(UTF_8.encode("old"));
      assertThat(target).containsOnly(0);
    }
  }

  @Test
  void answerThatEndsInAHoleIsCopied() throws Outcome {
    opened.write(1 << 20, "buffered");
    assertInTarget("old\0\0");
  }

  @Test
  void answerThatAWriteOvertakesIsDiscarded() throws Outcome {
    beforeAnswer =
        () -> {
          beforeAnswer = () -> {};
          assertThatCode(
                  () -> {
                    writeDirect(opened.file(), "mid");
                    opened.write(0, "new");
                  })
              .doesNotThrowAnyException();
        };
    assertInTarget("new");
  }

  private void assertInTarget(String text) throws Outcome {
    ByteBuffer target = ByteBuffer.allocate(text.length());
    try (ReceivedBytes received = new ReceivedBytes(text.length())) {
      opened.file().read(0, target, received);
      assertThat(received.bytes()).isNull();
      assertThat(target.flip()).isEqualTo(UTF_8.encode(text));
    }
  }
}
