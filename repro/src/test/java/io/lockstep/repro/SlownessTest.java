package io.lockstep.repro;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SlownessTest {
  private final StormWatch watch = new StormWatch();

  private StormRepro.Report after(long waitedMs) {
    watch.onWaiting("a write", waitedMs);
    return new StormRepro.Report(
        "lockstep", 1, 1, 1, 1, waitedMs, 1, watch.violation().orElse(""), watch.slow());
  }

  @Test
  void onlyALateFailureOnAnOverloadedMachineIsInconclusive() {
    StormWatch idle = new StormWatch();
    idle.onFileCallFailed("sync failed", 29_000, false);
    assertThat(idle.violation()).isPresent();
    StormWatch prompt = new StormWatch();
    prompt.onFileCallFailed("sync failed", 100, true);
    assertThat(prompt.violation()).isPresent();

    watch.onFileCallFailed("sync failed", 29_000, true);
    assertThat(watch.hasFailed()).isTrue();
    assertThat(after(1).verdict()).startsWith("INCONCLUSIVE").contains("sync failed");
    watch.onViolation("wrong bytes");
    assertThat(after(1).verdict()).startsWith("VIOLATED");
  }

  @Test
  void lateCallIsInconclusiveAndOneThatHangsIsAViolation() {
    assertThat(after(5_000).isGood()).isTrue();
    assertThat(after(5_001).isGood()).isFalse();
    assertThat(after(1).verdict()).startsWith("INCONCLUSIVE").contains("5001 ms", "load");
    assertThat(after(60_001).verdict()).startsWith("VIOLATED");
  }

  @Test
  void slownessHidesNoWrongRead() {
    assertThat(new SnapshotRepro.Report("", 0, "", 1, 1, 0, "", 6_000).verdict())
        .startsWith("INCONCLUSIVE");
    assertThat(new SnapshotRepro.Report("", 0, "", 1, 1, 1, "", 6_000).verdict())
        .startsWith("VIOLATED");
  }
}
