package io.lockstep.metadata.server.sessions;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.SessionRecord;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class CourtesyStateExpiryTest {
  private static SessionRecord courtesyState(long session) {
    return SessionRecord.newBuilder()
        .setSession(session)
        .setVolume(1)
        .setClient(session == 1 ? "laptop" : "greedy")
        .setExpiredNs(session)
        .build();
  }

  @Test
  void clientThatLeavesTooManyCourtesyStatesLosesOnlyItsOwnOldestOnes() {
    List<SessionRecord> courtesyStates =
        LongStream.rangeClosed(1, 200).mapToObj(CourtesyStateExpiryTest::courtesyState).toList();
    assertThat(CourtesyStateExpiry.surplus(courtesyStates, 1_000)).isEmpty();
    assertThat(CourtesyStateExpiry.surplus(courtesyStates, 100))
        .hasSizeGreaterThan(100)
        .contains(2L)
        .doesNotContain(1L, 200L);
  }
}
