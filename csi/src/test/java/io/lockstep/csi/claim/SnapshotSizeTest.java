package io.lockstep.csi.claim;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SnapshotSizeTest {
  @ParameterizedTest
  @CsvSource({
    "9000000, 5000000, 5000000",
    "9000000, 0, 1000000",
    "9000000, 9500000, 9000000",
    "0, 5000000, 5000000",
    "9000000, , 9000000",
    "0, , 0"
  })
  void sizeIsOneThatAClaimCanHave(long quota, Long charged, long size) {
    VolumeRow.Builder volume = VolumeRow.newBuilder();
    volume.getOptionsBuilder().setQuotaBytes(quota);
    SnapshotRow.Builder snapshot = SnapshotRow.newBuilder();
    Optional.ofNullable(charged).ifPresent(snapshot::setChargedBytes);
    assertThat(ClaimSize.toRestore(volume.build(), snapshot.build())).isEqualTo(size);
  }
}
