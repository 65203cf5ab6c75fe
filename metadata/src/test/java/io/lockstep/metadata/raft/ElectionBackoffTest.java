package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** The election timeout follows lasting delays, and nothing else. */
class ElectionBackoffTest {
  private static final long SECOND_NS = 1_000_000_000L;

  private final ElectionBackoff backoff = new ElectionBackoff();

  @Test
  void lastingDelaysRaiseItToItsLimitUntilTheyEnd() {
    for (int i = 0; i < 4; i++) {
      backoff.onDelay(3 * SECOND_NS);
      backoff.onTick();
    }
    assertThat(backoff.timeoutNs()).isEqualTo(ElectionBackoff.TIMEOUT_MAX_NS);
    backoff.onAppend(1, 0);
    assertThat(backoff.awaitsLeader(4 * SECOND_NS)).isTrue();
    assertThat(backoff.awaitsLeader(5 * SECOND_NS)).isFalse();
    for (int i = 0; i < 70; i++) {
      backoff.onTick();
    }
    assertThat(backoff.extraNs()).isZero();
  }

  @Test
  void oneLongPauseAddsLessThanASecond() {
    backoff.onAppend(1, 0);
    backoff.onAppend(1, 60 * SECOND_NS);
    backoff.onTick();
    backoff.onTick();
    assertThat(backoff.extraNs()).isBetween(1L, SECOND_NS);
  }

  @Test
  void heartbeatsAndAChangeOfLeaderAddNothing() {
    backoff.onAppend(1, 0);
    backoff.onAppend(1, ElectionBackoff.TICK_NS);
    backoff.onAppend(2, 4 * SECOND_NS);
    backoff.onTick();
    assertThat(backoff.extraNs()).isZero();
  }
}
