package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Clock;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.kernel.ThreadExitState;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class WaitingProgramsTest implements Clock {
  private static final long NUMBER = 10;

  private long nowNs;
  private boolean connected = true;
  private boolean shuttingDown;
  private ThreadExitState fate = ThreadExitState.UNSEEN;
  private final WaitingPrograms programs =
      new WaitingPrograms(
          this, () -> connected, thread -> fate, thread -> false, () -> shuttingDown);

  @Override
  public long nowNs() {
    return nowNs;
  }

  @Override
  public long wallTimeNs() {
    return nowNs;
  }

  private CallWait.Program request(int opcode, int thread, int flags) {
    KernelRequest request = new KernelRequest(ByteBuffer.allocate(80));
    request.bytes().putInt(4, opcode).putLong(8, NUMBER).putInt(32, thread).putInt(60, flags);
    return programs.of(request);
  }

  private boolean leavesInTime(CallWait.Program program) {
    assertThat(program.hasLeft()).isFalse();
    nowNs += WaitingPrograms.HIDDEN_NS;
    return program.hasLeft();
  }

  @Test
  void signalGivesAHiddenProgramADeadlineButNotInAPageFault() {
    assertThat(leavesInTime(request(KernelRequest.FSYNC, 0, 0))).isFalse();
    programs.onInterrupt(NUMBER);
    assertThat(leavesInTime(request(KernelRequest.FSYNC, 0, 0))).isTrue();
    assertThat(leavesInTime(request(KernelRequest.READ, 0, 0))).isFalse();
  }

  @Test
  void shutdownGivesEachThreadOneDeadline() {
    fate = ThreadExitState.LIVES;
    assertThat(leavesInTime(request(KernelRequest.FSYNC, 7, 0))).isFalse();
    shuttingDown = true;
    assertThat(leavesInTime(request(KernelRequest.FSYNC, 7, 0))).isTrue();
    assertThat(request(KernelRequest.FSYNC, 7, 0).hasLeft()).isTrue();
    assertThat(leavesInTime(request(KernelRequest.WRITE, 0, 1))).isTrue();
  }

  @Test
  @Tag("long")
  void deadlineWithoutAShutdownIsCaught() {
    Patch.of(WaitingPrograms.class, "shuttingDown.getAsBoolean()", "true")
        .assertCaughtBy(() -> new WaitingProgramsTest().shutdownGivesEachThreadOneDeadline());
  }

  @Test
  void onlyAReadOfPagesEndsWithTheThreadThatAskedForIt() {
    assertThat(request(KernelRequest.READ, 7, 0).hasLeft()).isTrue();
    assertThat(request(KernelRequest.WRITE, 7, 0).hasLeft()).isFalse();
  }

  @Test
  void writeBackEndsOnlyWithTheMount() {
    fate = ThreadExitState.KILLED;
    assertThat(request(KernelRequest.WRITE, 7, 1).hasLeft()).isFalse();
    connected = false;
    assertThat(request(KernelRequest.WRITE, 7, 1).hasLeft()).isTrue();
  }

  @Test
  @Tag("long")
  void failingAWriteBackOrAPageFaultIsCaught() {
    Patch.of(WaitingPrograms.class, "request.isMappedWrite()", "false")
        .assertCaughtBy(() -> new WaitingProgramsTest().writeBackEndsOnlyWithTheMount());
    Patch.of(WaitingPrograms.class, "request.usesPages()", "false")
        .assertCaughtBy(
            () -> new WaitingProgramsTest().signalGivesAHiddenProgramADeadlineButNotInAPageFault());
  }
}
