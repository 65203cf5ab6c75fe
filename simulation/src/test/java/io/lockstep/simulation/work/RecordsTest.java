package io.lockstep.simulation.work;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RecordsTest {
  private static byte[] log() {
    ByteBuffer log = ByteBuffer.allocate(3 * Records.BYTES);
    return log.put(Records.fill(1, 1)).put(Records.fill(2, 1)).put(Records.fill(3, 1)).array();
  }

  @ParameterizedTest
  @CsvSource({"512, 1536, -1, -1", "512, 1024, -1, -1", "0, 2016, 0, 0", "0, 512, -1, 2"})
  void eachDamagedRecordCountsOnce(int from, int to, int first, int second) {
    byte[] log = log();
    Arrays.fill(log, from, to, (byte) 0);

    assertThat(Records.scan(log, log.length, true).values()).containsExactly(first, second, 3);
  }

  @Test
  void recordIsFoundBehindAShortOne() {
    byte[] log = Arrays.copyOfRange(log(), 900, 3 * Records.BYTES);

    assertThat(Records.scan(log, log.length, true).places()).containsExactly(0L, 108L, 1116L);
    assertThat(Records.scan(log, 1100, false).values()).isEmpty();
  }
}
