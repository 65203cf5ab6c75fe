package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Test;

class ThreadFateTest {
  private static final String TERM = "ShdPnd:\t4000\n";

  private static ThreadFate fate(String status, int flags, int exitCode) {
    return ThreadFate.of(
        "Name:\tx\n" + status,
        "7 (a) b) D 1 1 1 0 -1 " + flags + " 0".repeat(42) + " " + exitCode + "\n");
  }

  @Test
  void onlyASignalThatEndsTheProcessCounts() {
    assertThat(fate(TERM, 0, 0)).isEqualTo(ThreadFate.KILLED);
    assertThat(fate("SigPnd:\t100\nTracerPid:\t9\n", 0, 0)).isEqualTo(ThreadFate.KILLED);
    for (String spared : new String[] {"SigBlk", "SigIgn", "SigCgt", "TracerPid"}) {
      assertThat(fate(TERM + spared + ":\t4000\n", 0, 0)).isEqualTo(ThreadFate.LIVES);
    }
    assertThat(fate("ShdPnd:\t87f0000\n", 0, 0)).isEqualTo(ThreadFate.LIVES);
    assertThat(fate("", 4, 11)).isEqualTo(ThreadFate.KILLED);
    assertThat(fate("", 4, 1 << 8)).as("exit(1)").isEqualTo(ThreadFate.LIVES);
  }

  @Test
  void readsProc() {
    assertThat(ThreadFate.of((int) ProcessHandle.current().pid())).isEqualTo(ThreadFate.LIVES);
    assertThat(ThreadFate.of(0)).isEqualTo(ThreadFate.UNSEEN);
  }

  @Test
  void takingEverySignalForFatalIsCaught() {
    Patch.of(ThreadFate.class, "~spared", "-1")
        .assertCaughtBy(() -> new ThreadFateTest().onlyASignalThatEndsTheProcessCounts());
  }
}
