package io.lockstep.storage.server.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ManualAgent;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Which syncs of objects one sync of the disk may stand for. */
class SyncGroupTest {
  private static final int MANY = SyncGroup.TOGETHER_MIN;

  private final ManualAgent agent = new ManualAgent();
  private final ArrayDeque<Runnable> io = new ArrayDeque<>();
  private final SyncGroup group = new SyncGroup(agent, io::add);
  private int alone;
  private int durable;
  private boolean failing;

  @BeforeEach
  void useTheDisk() {
    group.use(() -> {
      if (failing) {
        throw new IOException("Input/output error");
      }
    });
  }

  private void add(int count) {
    for (int i = 0; i < count; i++) {
      group.add(new SyncGroup.Member(() -> alone++, () -> durable++));
    }
    agent.pass(SyncGroup.GATHER_NS);
  }

  private void endSync() {
    io.remove().run();
    agent.pass(1);
  }

  @Test
  void fewObjectsAreSyncedAlone() {
    add(MANY - 1);
    assertThat(alone).isEqualTo(MANY - 1);
    assertThat(io).isEmpty();
  }

  @Test
  void syncStandsOnlyForWhatCameBeforeItsStart() {
    add(MANY);
    add(MANY + 1);
    assertThat(io).hasSize(1);
    endSync();
    assertThat(durable).isEqualTo(MANY);
    endSync();
    assertThat(List.of(durable, alone)).containsExactly(2 * MANY + 1, 0);
  }

  /** The failure may have been that of a file that is synced later. */
  @Test
  void noSyncIsTrustedAfterAFailedOne() {
    failing = true;
    add(MANY);
    endSync();
    failing = false;
    agent.pass(2 * SyncGroup.PAUSE_NS);
    add(MANY);
    assertThat(List.of(durable, alone)).containsExactly(0, 2 * MANY);
  }

  @Test
  void slowSyncHoldsNobodyUp() {
    add(MANY);
    add(1);
    agent.pass(SyncGroup.SLOW_NS);
    add(MANY);
    assertThat(alone).isEqualTo(2 * MANY + 1);
    endSync();
    assertThat(durable).isZero();
    agent.pass(SyncGroup.PAUSE_NS);
    add(MANY);
    endSync();
    assertThat(durable).isEqualTo(MANY);
  }
}
