package io.lockstep.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SlowClusterFactsTest {
  /** Of the disks that are alive, the first two have the class ssd. */
  @ParameterizedTest
  @CsvSource({"4, '', 3", "3, '', 3", "2, '', 2", "1, '', 3", "4, ssd, 2", "4, hdd, 3"})
  void roomIsForAsManyReplicasAsWritesGetNow(int alive, String diskClass, int replicas) {
    List<DaemonRow> daemons =
        IntStream.range(0, 4)
            .mapToObj(i ->
                DaemonRow.newBuilder().setAlive(i < alive).setDiskClass(i < 2 ? "ssd" : "").build())
            .toList();
    VolumeRow volume =
        VolumeRow.newBuilder()
            .setReplicas(3)
            .setMinReplicas(2)
            .setOptions(VolumeOptions.newBuilder().setDiskClass(diskClass))
            .build();

    assertThat(SlowClusterFacts.replicasNow(volume, daemons)).isEqualTo(replicas);
  }
}
