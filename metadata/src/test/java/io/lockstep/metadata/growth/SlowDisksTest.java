package io.lockstep.metadata.growth;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.wire.message.DiskMedium;
import io.lockstep.wire.message.FlushSample;
import io.lockstep.wire.message.SlowFlushes;
import java.util.Collection;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Which disks count as slow. */
class SlowDisksTest {
  private static final DiskMedium SSD = DiskMedium.NOT_ROTATIONAL;
  private static final DiskMedium HARD = DiskMedium.ROTATIONAL;

  private static SlowDisks.Measured disk(DiskMedium medium, long requests, long mib, long... ms) {
    List<FlushSample> samples =
        IntStream.range(0, Limits.FLUSH_SAMPLES)
            .mapToObj(i ->
                FlushSample.newBuilder()
                    .setTookUs(1000 * ms[Math.min(i, ms.length - 1)])
                    .setRequestsPerSecond(requests)
                    .setBytesPerSecond(mib << 20)
                    .build())
            .toList();
    return new SlowDisks.Measured(UUID.randomUUID(), "", medium, samples, false);
  }

  /** The last time repeats. */
  private static SlowDisks.Measured idle(long... ms) {
    return disk(SSD, 1, 0, ms);
  }

  private static SlowDisks.Measured with(
      SlowDisks.Measured disk, String diskClass, boolean wasSlow) {
    return new SlowDisks.Measured(disk.daemon(), diskClass, disk.medium(), disk.samples(), wasSlow);
  }

  private static Collection<SlowFlushes> slow(SlowDisks.Measured... all) {
    return SlowDisks.among(List.of(all)).values();
  }

  @Test
  void fourSlowSamplesNameTheDiskWithBothTimes() {
    assertThat(slow(idle(1, 1, 1, 9000), idle(2), idle(2))).isEmpty();
    assertThat(slow(idle(1, 1, 500), idle(2), idle(2)))
        .map(SlowDisks::inWords)
        .containsExactly("a flush takes 500 ms there, and 2.0 ms on the other disks");
  }

  @Test
  void hardDiskAmongSsdsIsNotSlow() {
    assertThat(slow(disk(HARD, 1, 0, 80), idle(1), idle(1))).isEmpty();
    assertThat(slow(disk(HARD, 150, 1, 900), disk(SSD, 150, 1, 1))).isEmpty();
    assertThat(slow(disk(HARD, 5, 0, 900), idle(1))).hasSize(1);
  }

  @Test
  void busyDiskIsNotSlowUnlessItsLikeCopes() {
    assertThat(slow(disk(SSD, 3000, 12, 500), disk(SSD, 300, 1, 1))).isEmpty();
    assertThat(slow(disk(SSD, 300, 300, 500), disk(SSD, 300, 300, 1))).isEmpty();
    assertThat(slow(disk(SSD, 300, 1, 500), disk(SSD, 300, 1, 1))).hasSize(1);
  }

  @Test
  void disksThatAreAllSlowRaiseNoAlarmAsThatBeginsOrEnds() {
    assertThat(slow(idle(1, 1, 500), idle(1, 1, 1, 500), idle(1, 1, 1, 1, 500))).isEmpty();
    assertThat(slow(idle(700), idle(300), idle(500))).isEmpty();
    assertThat(slow(idle(500, 500, 500, 500, 1), idle(500, 500, 1))).isEmpty();
  }

  @Test
  void diskIsComparedWithItsClass() {
    assertThat(
            slow(with(idle(300), "cold", false), with(idle(300), "cold", false), idle(1), idle(1)))
        .isEmpty();
  }

  @Test
  void daemonWithoutSamplesIsNoPeer() {
    assertThat(
            slow(idle(500), new SlowDisks.Measured(UUID.randomUUID(), "", SSD, List.of(), false)))
        .isEmpty();
  }

  @Test
  void verdictLastsUntilTheDiskIsClearlyFaster() {
    assertThat(slow(with(disk(SSD, 300, 50, 150), "", true), idle(1))).hasSize(1);
    assertThat(slow(with(idle(90), "", true), idle(1))).isEmpty();
  }
}
