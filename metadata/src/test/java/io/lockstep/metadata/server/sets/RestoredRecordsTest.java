package io.lockstep.metadata.server.sets;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ObjectState;
import org.junit.jupiter.api.Test;

/** Which member a restored master believes must not depend on their order. */
class RestoredRecordsTest {
  private static ObjectState.Builder record(long token) {
    return ObjectState.newBuilder().setNewestToken(Convert.message(new Token(1, token)));
  }

  private static void assertWins(ObjectState.Builder winner, ObjectState.Builder loser) {
    assertThat(RestoredObjects.witness(winner.build(), loser.build())).isEqualTo(winner.build());
    assertThat(RestoredObjects.witness(loser.build(), winner.build())).isEqualTo(winner.build());
  }

  @Test
  void tombstoneEndsOnlyOlderCopies() {
    assertWins(record(5).setTombstone(true), record(4).setExists(true).setSettledSize(9));
    assertWins(record(6).setExists(true).setSettledSize(9), record(5).setTombstone(true));
  }

  @Test
  void settledRecordKnowsTheSizeWithoutItsFile() {
    assertWins(record(4).setSettledSize(9), record(5).setExists(true).setSize(3));
  }

  @Test
  void bytesCountBeforeAnEmptyRecord() {
    assertWins(record(5).setExists(true).setSize(3), record(4).setSettledSize(0));
  }
}
