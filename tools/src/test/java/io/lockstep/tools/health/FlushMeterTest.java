package io.lockstep.tools.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.FlushSample;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How busy a disk was between two test writes. */
class FlushMeterTest {
  @Test
  void ratesAreThoseSinceTheLastProbe(@TempDir Path directory) throws IOException {
    Path stat = Files.writeString(directory.resolve("stat"), "  10 1 100 1 20 1 200 1 0 1 1\n");
    FlushMeter meter = new FlushMeter(new BlockDevice(stat), Map::of, 0);
    Files.writeString(stat, "  30 9 110 9 50 9 240 9 0 9 9\n");
    assertThat(meter.onProbe(7_000, 5_000_000_000L))
        .isEqualTo(
            FlushSample.newBuilder()
                .setTookUs(7)
                .setRequestsPerSecond(10)
                .setBytesPerSecond(5120)
                .build());
    assertThat(meter.onProbe(7_000, 9_000_000_000L).getBytesPerSecond()).isZero();
  }
}
