package io.lockstep.fs.handover;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

class RequestGateTest {
  private final RequestGate gate = new RequestGate(8);

  @Test
  void readPassesWhileAnAppendWaitsForItsPage() throws Exception {
    Runnable endAppend = gate.enter(false);
    FutureTask<Boolean> closed =
        new FutureTask<>(() -> gate.tryClose(Await.DEADLINE_NS, _ -> true));
    Thread upgrade = new Thread(closed);
    upgrade.start();
    Await.until(
        "the upgrade waits",
        () -> !upgrade.isAlive() || upgrade.getState() == Thread.State.TIMED_WAITING);
    gate.enter(true).run();
    endAppend.run();
    assertThat(closed.get()).isTrue();
  }

  @Test
  void writeBacksPassDuringTheFlushAndOneThatIsLateLeavesTheGateOpen() throws Exception {
    RequestGate.Flush late =
        _ -> {
          gate.enter(true).run();
          return false;
        };
    assertThat(gate.tryClose(0, late)).isFalse();
    assertThat(gate.tryClose(0, _ -> true)).isTrue();
  }

  @Test
  void failedAttemptLeavesTheGateOpen() throws Exception {
    Runnable endRead = gate.enter(true);
    assertThat(gate.tryClose(0, _ -> true)).isFalse();
    endRead.run();
    assertThat(gate.tryClose(0, _ -> true)).isTrue();
  }
}
