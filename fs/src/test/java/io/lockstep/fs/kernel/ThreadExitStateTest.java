package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ThreadExitStateTest {
  private static final String TERM = "ShdPnd:\t4000\n";

  private static ThreadExitState fate(String status, int flags, int exitCode) {
    return ThreadExitState.of(
        "Name:\tx\n" + status,
        "7 (a) b) D 1 1 1 0 -1 " + flags + " 0".repeat(42) + " " + exitCode + "\n");
  }

  @Test
  void onlyASignalThatEndsTheProcessCounts() {
    assertThat(fate(TERM, 0, 0)).isEqualTo(ThreadExitState.KILLED);
    assertThat(fate("SigPnd:\t100\nTracerPid:\t9\n", 0, 0)).isEqualTo(ThreadExitState.KILLED);
    for (String spared : new String[] {"SigBlk", "SigIgn", "SigCgt", "TracerPid"}) {
      assertThat(fate(TERM + spared + ":\t4000\n", 0, 0)).isEqualTo(ThreadExitState.LIVES);
    }
    assertThat(fate("ShdPnd:\t87f0000\n", 0, 0)).isEqualTo(ThreadExitState.LIVES);
    assertThat(fate("", 4, 11)).isEqualTo(ThreadExitState.KILLED);
    assertThat(fate("", 4, 1 << 8)).as("exit(1)").isEqualTo(ThreadExitState.LIVES);
  }

  @Test
  void readsProc() {
    assertThat(ThreadExitState.of((int) ProcessHandle.current().pid()))
        .isEqualTo(ThreadExitState.LIVES);
    assertThat(ThreadExitState.of(0)).isEqualTo(ThreadExitState.UNSEEN);
  }

  @Test
  @Tag("long")
  void takingEverySignalForFatalIsCaught() {
    Patch.of(ThreadExitState.class, "~spared", "-1")
        .assertCaughtBy(() -> new ThreadExitStateTest().onlyASignalThatEndsTheProcessCounts());
  }
}
