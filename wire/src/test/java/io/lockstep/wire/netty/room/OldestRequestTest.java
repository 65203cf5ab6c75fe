package io.lockstep.wire.netty.room;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class OldestRequestTest {
  private final OldestRequest progress = new OldestRequest();

  @Test
  void onlyTheOldestRequestCounts() {
    progress.onBegun("first", 1, 10);
    progress.onBegun("hung", 1, 11);
    progress.onBegun("cached", 2, 12);
    progress.onAnswered("first", 1, 20);
    progress.onAnswered("cached", 2, 30);
    assertThat(progress.standstillNs(50)).isEqualTo(30);

    progress.onAnswered("hung", 1, 60);
    assertThat(progress.standstillNs(99)).isZero();
  }

  @Test
  @Tag("long")
  void takingAnyAnswerForProgressIsCaught() {
    Patch.of(OldestRequest.class, "unanswered.iterator().next().equals(request)", "true")
        .assertCaughtBy(() -> new OldestRequestTest().onlyTheOldestRequestCounts());
  }

  @Test
  void ownRequestsAreNoExcuse() {
    progress.onBegun("other", 2, 10);
    progress.onBegun("own", 1, 20);
    progress.onAnswered("own", 1, 30);

    assertThat(progress.hasServedOthers(1, 10)).isTrue();
    assertThat(progress.hasServedOthers(1, 11)).isFalse();
    assertThat(progress.hasServedOthers(2, 11)).isTrue();
  }
}
