package io.lockstep.system.rig;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.Drive.Filesystem;
import io.lockstep.system.rig.Drive.Harm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that a {@link Drive} causes the faults on which other tests rely. */
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class DriveIT {
  private static final int LAST_BLOCK = 2 * Drive.SECTOR_BYTES;

  @Test
  void damageOnExt4OutlastsAPowerCut() throws Exception {
    damageOutlastsAPowerCutAndUnsyncedBytesDoNot(Filesystem.EXT4);
  }

  @ParameterizedTest
  @Tag("soak")
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "EXT4")
  void damageOutlastsAPowerCutAndUnsyncedBytesDoNot(Filesystem filesystem) throws Exception {
    byte[] bytes = new byte[LAST_BLOCK + 100];
    new Random(1).nextBytes(bytes);
    try (TestCluster cluster = TestCluster.empty("drive")) {
      Drive drive = new Drive(cluster, cluster.top().resolve("disk"), filesystem, 320);
      for (Harm harm : Harm.values()) {
        Path file = drive.root().resolve(harm.name());
        Files.write(file, bytes, StandardOpenOption.CREATE, StandardOpenOption.SYNC);
        Drive.Sector sector = drive.surelyDamage(file, LAST_BLOCK, harm);
        Path unsynced = Files.write(drive.root().resolve("unsynced-" + harm), bytes);
        drive.cutPower();
        drive.restorePower();

        assertThat(unsynced.toFile().length()).isZero();
        assertThat(sector.reads()).isZero();
        if (harm == Harm.BAD_SECTOR || filesystem == Filesystem.BTRFS) {
          assertThat(Drive.isReadable(file)).isFalse();
        } else {
          assertThat(Arrays.mismatch(Files.readAllBytes(file), bytes)).isEqualTo(LAST_BLOCK);
        }
        assertThat(sector.reads()).isPositive();

        TestCluster.shell("dd if=/dev/zero of=\"$1\" bs=4k count=3 conv=notrunc,fsync", file);
        assertThat(Drive.isReadable(file)).isTrue();
        assertThat(sector.isRewritten()).isEqualTo(filesystem != Filesystem.BTRFS);
      }
    }
  }
}
