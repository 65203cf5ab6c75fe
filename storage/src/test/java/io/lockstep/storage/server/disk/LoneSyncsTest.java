package io.lockstep.storage.server.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ManualAgent;
import io.lockstep.core.patch.Patch;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** When a disk agent may wait for a sync itself. */
class LoneSyncsTest {
  private static final long FAST_NS = LoneSyncs.SLOW_NS / 2;

  private long nowNs;
  private boolean othersWait;
  private final ManualAgent agent =
      new ManualAgent() {
        @Override
        public long nowNs() {
          return nowNs;
        }
      };
  private final LoneSyncs syncs = new LoneSyncs(agent, () -> othersWait);

  private boolean runsItself(long bytes) {
    long beforeNs = nowNs;
    boolean taken = syncs.tryRun(bytes, () -> nowNs += FAST_NS);
    agent.settle();
    assertThat(nowNs - beforeNs).isEqualTo(taken ? FAST_NS : 0);
    return taken;
  }

  @Test
  void onlySmallSyncsOfADiskThatWasFastLastTime() {
    assertThat(runsItself(1)).isFalse();
    syncs.onSynced(FAST_NS);
    assertThat(runsItself(LoneSyncs.BYTES_MAX)).isTrue();
    assertThat(runsItself(LoneSyncs.BYTES_MAX + 1)).isFalse();
    assertThat(runsItself(1)).isTrue();
    syncs.onSynced(LoneSyncs.SLOW_NS);
    assertThat(runsItself(1)).isFalse();
  }

  @Test
  void pausesAfterOtherWorkHasWaited() {
    syncs.onSynced(FAST_NS);
    othersWait = true;
    assertThat(runsItself(1)).isTrue();
    nowNs += LoneSyncs.PAUSE_FACTOR * FAST_NS - 1;
    assertThat(runsItself(1)).isFalse();
    nowNs++;
    assertThat(runsItself(1)).isTrue();
  }

  @Test
  @Tag("long")
  void mutantsAreCaught() {
    for (String bound : List.of("tookNs < SLOW_NS", "writtenBytes <= BYTES_MAX")) {
      Patch.of(LoneSyncs.class, bound, "true")
          .assertCaughtBy(() -> new LoneSyncsTest().onlySmallSyncsOfADiskThatWasFastLastTime());
    }
    Patch.of(LoneSyncs.class, "othersWait.getAsBoolean()", "false")
        .assertCaughtBy(() -> new LoneSyncsTest().pausesAfterOtherWorkHasWaited());
  }
}
