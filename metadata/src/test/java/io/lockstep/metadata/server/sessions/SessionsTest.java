package io.lockstep.metadata.server.sessions;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.SessionRecord;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SessionsTest {
  @Test
  void lifeBeginsWithTheLastTryToOpen() {
    Sessions sessions = new Sessions(10, 100);
    SessionRecord record = SessionRecord.newBuilder().setSession(7).build();
    sessions.add(record, 1, 0);
    sessions.add(record, 1, 9);

    assertThat(sessions.expired(19)).isEmpty();
    assertThat(sessions.expired(20)).containsExactly(7L);
  }

  @Test
  void newLeadKnowsNoOffersOfTheFormerOne() {
    Sessions sessions = new Sessions(10, 100);
    sessions.onOffers(Map.of(3L, List.of()), 0);
    sessions.begin(1);
    sessions.add(SessionRecord.newBuilder().setSession(7).setVolume(3).build(), 5, 1);

    assertThat(sessions.setForCreate(7)).isEqualTo(5);
  }
}
