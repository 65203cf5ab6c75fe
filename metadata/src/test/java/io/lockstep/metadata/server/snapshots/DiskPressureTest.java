package io.lockstep.metadata.server.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DiskPressureTest {
  private static final UUID DISK = new UUID(1, 1);

  private final DiskPressure pressure = new DiskPressure();

  /** A disk of 100 GiB, and a reserve beyond. */
  private boolean isPressedAt(long usedGib) {
    return pressure
        .onLook(
            Map.of(DISK, new DiskPressure.Fill(usedGib << 30, Math.max(0, 100 - usedGib) << 30)))
        .contains(DISK);
  }

  @Test
  void shortPeakCostsNoSnapshot() {
    assertThat(Stream.of(99, 90, 90, 99, 50).map(this::isPressedAt)).containsOnly(false);
  }

  @Test
  void diskDoesNotCountWhileItsSpaceReturns() {
    assertThat(Stream.of(95, 103, 101, 94, 94, 89).map(this::isPressedAt))
        .containsExactly(false, true, false, false, true, false);
  }

  @Test
  void daemonThatWasAwayGetsTimeToFreeSpace() {
    isPressedAt(99);
    assertThat(pressure.onLook(Map.of())).isEmpty();
    assertThat(isPressedAt(99)).isFalse();
  }
}
