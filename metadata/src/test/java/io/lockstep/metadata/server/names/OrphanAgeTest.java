package io.lockstep.metadata.server.names;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.metadata.namespace.Orphan;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class OrphanAgeTest {
  private static final long NOW_NS = TimeUnit.DAYS.toNanos(20_000);
  private static final long PLENTY = 1L << 40;
  private static final long LARGE = 1 << 30;

  private static boolean isOver(long ageNs, long bytes, long freeBytes) {
    return OrphanAge.isOver(new Orphan(1, NOW_NS - ageNs, bytes), NOW_NS, freeBytes);
  }

  @Test
  void fileWithoutANameStaysForAWhile() {
    assertThat(isOver(0, 0, PLENTY)).isFalse();
    assertThat(isOver(OrphanAge.KEEP_NS - 1, LARGE, PLENTY)).isFalse();
    assertThat(isOver(OrphanAge.KEEP_NS, LARGE, PLENTY)).isTrue();
  }

  @Test
  void largeFileGivesItsSpaceToAFullDiskSooner() {
    assertThat(isOver(OrphanAge.KEEP_LARGE_NS - 1, LARGE, 0)).isFalse();
    assertThat(isOver(OrphanAge.KEEP_LARGE_NS, LARGE, 0)).isTrue();
    assertThat(isOver(OrphanAge.KEEP_LARGE_NS, OrphanAge.SMALL_BYTES, OrphanAge.SCARCE_BYTES))
        .isFalse();
  }

  @Test
  void nearlyFullDiskGetsAllSpaceBackSooner() {
    assertThat(isOver(OrphanAge.KEEP_LARGE_NS, 0, OrphanAge.SCARCE_BYTES - 1)).isTrue();
  }

  @Test
  void clockThatWasSetKeepsNothingForEver() {
    assertThat(isOver(-OrphanAge.KEEP_NS + 1, 0, PLENTY)).isFalse();
    assertThat(isOver(-OrphanAge.KEEP_NS, 0, PLENTY)).isTrue();
    assertThat(OrphanAge.isOver(new Orphan(1, 0, 0), NOW_NS, PLENTY)).as("of old").isTrue();
  }
}
