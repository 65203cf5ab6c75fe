package io.lockstep.metadata.server.sets;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Token;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Timestamp;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SettledTimeTest {
  private static final long S = 1_000_000_000;
  private static final long NOW_NS = 100 * S;
  private static final Token REPORTED = new Token(1, 1);
  private static final Token LATER = new Token(1, 2);

  /** The mtime of an empty file after its settling. */
  private static long settled(long knownNs, long copyNs, long copyBytes, Token writer) {
    Timestamp known = Convert.timestamp(knownNs);
    Timestamp time =
        SettledTime.of(
            Attributes.newBuilder()
                .setMtime(known)
                .setCtime(known)
                .setSizeToken(Convert.message(REPORTED))
                .build(),
            ObjectState.newBuilder().setMtime(Convert.timestamp(copyNs)).setSize(copyBytes).build(),
            writer,
            NOW_NS);
    return time == null ? knownNs : Convert.nanos(time);
  }

  @Test
  void laterTimeCountsUnlessItIsInTheFuture() {
    assertThat(settled(50 * S, 60 * S, 0, REPORTED)).isEqualTo(60 * S);
    assertThat(settled(50 * S, 40 * S, 0, REPORTED)).isEqualTo(50 * S);
    assertThat(settled(500 * S, 40 * S, 0, REPORTED)).isEqualTo(40 * S);
  }

  @Test
  void unreportedWriteMovesTheTime() {
    assertThat(settled(50 * S, 50 * S - 9, 0, LATER)).isEqualTo(50 * S + 1);
    assertThat(settled(50 * S, 50 * S - 9, 1, REPORTED)).isEqualTo(50 * S + 1);
    assertThat(settled(50 * S, 10 * S, 0, LATER)).isEqualTo(NOW_NS);
  }

  @Test
  @Tag("long")
  void hidingAnUnreportedWriteIsCaught() {
    Patch.of(SettledTime.class, "if (!missed)", "if (true)")
        .assertCaughtBy(() -> new SettledTimeTest().unreportedWriteMovesTheTime());
  }
}
