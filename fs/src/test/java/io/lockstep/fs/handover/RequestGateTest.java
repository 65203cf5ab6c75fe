package io.lockstep.fs.handover;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RequestGateTest {
  private final RequestGate gate = new RequestGate(8);

  @Test
  void readPassesWhileAnAppendWaitsForItsPage() throws Exception {
    Runnable endAppend = gate.enter(false);
    FutureTask<Boolean> closed = new FutureTask<>(() -> gate.tryClose(TimeUnit.MINUTES.toNanos(1)));
    Thread upgrade = new Thread(closed);
    upgrade.start();
    while (upgrade.isAlive() && upgrade.getState() != Thread.State.TIMED_WAITING) {
      Thread.onSpinWait();
    }
    gate.enter(true).run();
    endAppend.run();
    assertThat(closed.get()).isTrue();
  }

  @Test
  void failedAttemptLeavesTheGateOpen() throws Exception {
    Runnable endRead = gate.enter(true);
    assertThat(gate.tryClose(0)).isFalse();
    endRead.run();
    assertThat(gate.tryClose(0)).isTrue();
  }
}
