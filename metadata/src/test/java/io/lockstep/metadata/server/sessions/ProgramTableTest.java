package io.lockstep.metadata.server.sessions;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.ProgramUses;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ProgramTableTest {
  private static final long FILE = 70;
  private static final long VOLUME = 5;

  private final ProgramTable table = new ProgramTable();

  @BeforeEach
  void addSessions() {
    table.add(new Party("", VOLUME, 1), 0);
    table.add(new Party("", VOLUME, 2), 0);
  }

  private static ProgramUses.Builder list(long number) {
    return ProgramUses.newBuilder().setNumber(number);
  }

  private boolean mayWrite() {
    return table.tryOpen(2, FILE, false, 0);
  }

  @Test
  void onlyALaterListEndsAUse() {
    table.tryOpen(1, FILE, true, 8);
    table.onListed(1, list(7).build());
    assertThat(mayWrite()).isFalse();

    table.onListed(1, list(9).build());
    table.onListed(1, list(8).addRunning(FILE).build());
    assertThat(mayWrite()).isTrue();
  }

  @Test
  void successorHasTheUsesOfItsPredecessorUntilItsFirstList() {
    table.tryOpen(1, FILE, true, 8);
    table.add(new Party("", VOLUME, 3), 1);
    table.remove(1);
    assertThat(mayWrite()).isFalse();

    table.onListed(3, list(1).build());
    assertThat(mayWrite()).isTrue();
  }

  @Test
  void sessionOfAnotherVolumeIsInNobodysWay() {
    table.add(new Party("", VOLUME + 1, 3), 0);
    table.onListed(3, list(1).addRunning(FILE).build());

    assertThat(mayWrite()).isTrue();
  }
}
