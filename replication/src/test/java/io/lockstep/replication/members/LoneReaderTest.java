package io.lockstep.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class LoneReaderTest {
  private final LoneReader reader = new LoneReader();

  private void readOneByOne(int count) {
    for (int i = 0; i < count; i++) {
      reader.onSent();
      reader.onEnded();
    }
  }

  @Test
  void overlappingReadsEndAStreak() {
    readOneByOne(LoneReader.STREAK_MIN);
    assertThat(reader.isAlone()).isTrue();

    reader.onSent();
    readOneByOne(1);
    reader.onEnded();
    readOneByOne(LoneReader.STREAK_MIN - 1);
    assertThat(reader.isAlone()).isFalse();
    readOneByOne(1);
    assertThat(reader.isAlone()).isTrue();
  }

  /** Its answer would lie in the socket while nobody runs the loop. */
  @Test
  void nobodyBorrowsTheLoopWhileAReadIsOpen() {
    readOneByOne(LoneReader.STREAK_MIN);
    reader.onSent();

    assertThat(reader.isAlone()).isFalse();
  }

  @Test
  @Tag("long")
  void loanBesideAnOpenReadIsCaught() {
    Patch.of(LoneReader.class, "open.get() == 0 && ", "")
        .assertCaughtBy(() -> new LoneReaderTest().nobodyBorrowsTheLoopWhileAReadIsOpen());
  }
}
