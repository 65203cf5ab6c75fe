package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.storage.server.disk.ScrubProof;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ScrubProofTest {
  private static final long MINUTE_NS = TimeUnit.MINUTES.toNanos(1);
  private static final SetConfig THREE = config(1, 1, 2, 3);

  private final ScrubProof proof = new ScrubProof();

  private static SetConfig config(long epoch, int... ids) {
    return new SetConfig(
        1,
        epoch,
        1,
        true,
        IntStream.of(ids)
            .mapToObj(id -> new Member(id, new UUID(0, id), MemberMode.RW, 1))
            .toList());
  }

  @BeforeEach
  void prove() {
    proof.onAsked(THREE, 0);
    proof.onScrubbed(ScrubProof.members(THREE), true, 0);
  }

  @Test
  void proofOutlivesEpochsForAsLongAsALeaderAsks() {
    for (int minute = 1; minute < 5000; minute += 5) {
      proof.onAsked(config(minute, 1, 2, 3), minute * MINUTE_NS);
      assertThat(proof.holds(config(minute, 1, 2, 3), minute * MINUTE_NS)).isTrue();
    }
    proof.onAsked(THREE, 5010 * MINUTE_NS);
    assertThat(proof.holds(THREE, 5010 * MINUTE_NS)).isFalse();
  }

  @Test
  void otherMembersNeedAScrubThatBeginsForThem() {
    SetConfig two = config(2, 1, 3);
    assertThat(proof.holds(config(3, 1, 3, 4), 0)).isFalse();
    proof.onAsked(two, 0);
    proof.onScrubbed(ScrubProof.members(THREE), true, 0);
    proof.onScrubbed(ScrubProof.NONE, true, 0);
    assertThat(proof.holds(two, 0)).isFalse();
    assertThat(proof.needsScrub(0)).isTrue();
  }

  @Test
  void damageEndsTheProofAndTheNextScrubWaits() {
    proof.onDamaged();
    assertThat(proof.holds(THREE, 0)).isFalse();
    assertThat(proof.needsScrub(0)).isFalse();
    assertThat(proof.needsScrub(MINUTE_NS)).isTrue();
  }
}
