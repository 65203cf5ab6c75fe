package io.lockstep.metadata.growth;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.metadata.growth.DiskPool.Disk;
import io.lockstep.metadata.growth.DiskPool.Space;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What {@code df} shows for three replicas. */
class DiskPoolTest {
  /** Each disk is written as machine:filesystem:total:used. */
  @ParameterizedTest
  @CsvSource({
    "a:1:90:30 b:2:90:30 c:3:90:30, 90, 30, 60",
    "a:1:90:30 b:2:90:30 c:3:90:30 d:4:90:0, 120, 30, 90",
    "a:1:90:90 b:2:90:90 c:3:90:90 d:4:90:0, 120, 90, 0",
    "a:1:90:30 b:2:90:30 c:3:900:600, 90, 30, 60",
    "a:1:90:0 a:2:90:0 b:3:90:0 c:4:90:0, 90, 0, 90",
    "a:1:90:0 b:2:90:0 c:3:90:0 d:4:900:0, 135, 0, 135",
    "a:1:90:30 b:1:90:30 c:1:90:30, 30, 10, 20",
    "a:1:90:3 b:2:90:0 c:3:90:0 d:4:90:-3, 120, 0, 120",
    "a:1:90:30 b:2:90:30, 90, 30, 60"
  })
  void countsWhatFitsOnDifferentMachines(String described, long total, long used, long free) {
    List<Disk> disks = Arrays.stream(described.split(" ")).map(DiskPoolTest::disk).toList();
    assertThat(DiskPool.space(disks, 3)).isEqualTo(new Space(total, used, free, 0));
  }

  private static Disk disk(String described) {
    String[] fields = described.split(":", -1);
    long total = Long.parseLong(fields[2]);
    long used = Long.parseLong(fields[3]);
    return new Disk(
        new UUID(0, described.hashCode()),
        fields[0],
        fields[1],
        true,
        true,
        new Space(total, used, total - used, 0),
        "");
  }
}
