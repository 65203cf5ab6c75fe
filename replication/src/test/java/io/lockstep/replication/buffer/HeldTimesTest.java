package io.lockstep.replication.buffer;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A chmod at 20 and a write at 30, after which the leader's clock is set back to 5 (P27). */
class HeldTimesTest {
  @ParameterizedTest
  @CsvSource({"20,30", "5,5"})
  void onlyAChangeOnTheNewClockReplacesTheHeldCtime(long knownNs, long shownNs) {
    HeldTimes times = new HeldTimes(ctimeNs -> ctimeNs > 5);
    times.clear(changedAt(10).build());
    times.written(30, 1);
    Attributes.Builder shown = changedAt(knownNs);

    times.overlay(shown.build(), shown);

    assertThat(Convert.nanos(shown.getCtime())).isEqualTo(shownNs);
  }

  @Test
  @Tag("long")
  void goingBackToTheChmodIsCaught() {
    Patch.of(HeldTimes.class, "|| isCtimeReplaced.test(knownNs);", ";")
        .assertCaughtBy(
            () -> new HeldTimesTest().onlyAChangeOnTheNewClockReplacesTheHeldCtime(20, 30));
  }

  private static Attributes.Builder changedAt(long ctimeNs) {
    return Attributes.newBuilder().setCtime(Convert.timestamp(ctimeNs));
  }
}
