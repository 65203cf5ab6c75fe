package io.lockstep.metadata.sets;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Check;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A configuration is its epoch, the epoch of its last reopening, and "open" or "closed". */
class RestorePhaseTest {
  private static final long RESTORED = 100;

  @ParameterizedTest
  @CsvSource({
    "0, 5 3 open, NONE",
    "100, 0 3 closed, SEARCHING",
    "100, 1 3 closed, PINNED",
    "100, 100 3 closed, COMPARING",
    "100, 101 101 open, DONE",
    "100, 102 101 closed, DONE"
  })
  void followsFromTheEpochs(long restored, String config, RestorePhase expected) {
    assertThat(RestorePhase.of(set(restored, config))).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "0 3 closed, 0 7 closed",
    "0 3 closed, 100 7 closed",
    "1 3 closed, 100 7 closed",
    "100 7 closed, 101 7 closed",
    "100 7 closed, 101 101 open",
    "101 101 open, 102 101 closed"
  })
  void leaderMayPropose(String from, String to) {
    assertThatCode(() -> step(from, to)).doesNotThrowAnyException();
  }

  @ParameterizedTest
  @CsvSource({
    "0 3 closed, 1 3 closed, SEARCHING -> PINNED",
    "0 3 closed, 101 101 open, SEARCHING -> DONE",
    "0 3 closed, 100 3 open, SEARCHING -> COMPARING",
    "100 7 closed, 101 7 open, COMPARING -> COMPARING",
    "101 101 open, 102 7 closed, DONE -> COMPARING"
  })
  void leaderStopsRatherThanPropose(String from, String to, String message) {
    assertThatThrownBy(() -> step(from, to))
        .isInstanceOf(Check.BrokenInvariant.class)
        .hasMessageStartingWith(message);
  }

  @Test
  void outdatedProposalIsLeftToTheLog() {
    ChangeSet late = ChangeSet.newBuilder().setConfig(config("100 7 closed")).build();
    assertThatCode(() -> RestorePhase.checkStep(set(RESTORED, "101 101 open"), late))
        .doesNotThrowAnyException();
  }

  private static void step(String from, String to) {
    RestorePhase.checkStep(
        set(RESTORED, from),
        ChangeSet.newBuilder()
            .setExpectedEpoch(config(from).getEpoch())
            .setConfig(config(to))
            .build());
  }

  private static SetRecord set(long restored, String config) {
    return SetRecord.newBuilder().setRestoredEpoch(restored).setConfig(config(config)).build();
  }

  private static SetConfigMessage config(String text) {
    String[] words = text.split(" ", -1);
    return SetConfigMessage.newBuilder()
        .setEpoch(Long.parseLong(words[0]))
        .setReopenedEpoch(Long.parseLong(words[1]))
        .setOpen(words[2].equals("open"))
        .build();
  }
}
