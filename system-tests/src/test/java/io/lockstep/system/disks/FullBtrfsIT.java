package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.Drive;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a daemon's reserve on Btrfs, which overwrites nothing in place, and counts space late. */
@Tag("soak")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class FullBtrfsIT extends ClusterCase {
  /** Of 64 MiB. The daemon's database uses some of them. */
  private static final long RESERVE_MIB_MIN = 56;

  private static final long FULL_MIB_MAX = 72;

  @Test
  void writersGetEnospcAndTheReserveHolds() throws Exception {
    cluster = TestCluster.empty("btrfs");
    Path data = cluster.directory().data(TestCluster.storage(1));
    Drive drive = new Drive(cluster, data, Drive.Filesystem.BTRFS, 320);
    cluster.startDaemons(1, 1);
    cluster.createVolume(VOLUME, 1);
    Path point = mounted(TestCluster.MOUNT);
    script(point, "fallocate -l 8M unwritten; fallocate -l 64M image; " + write("image", 64));

    // Btrfs counts bytes twice while it writes them back, so a stream may be refused early.
    Await.until(
        "only the reserve is left",
        () -> {
          assertThat(script(point, write("filler", 320) + " oflag=append || true"))
              .contains("No space");
          return freeMib(drive) <= FULL_MIB_MAX;
        });
    assertThat(freeMib(drive)).as("after a stream").isGreaterThanOrEqualTo(RESERVE_MIB_MIN);

    // Btrfs frees an extent only when all of it is overwritten.
    String overwriting =
        script(
            point,
            "fio --name=halves --filename=image --rw=write:64k --bs=64k --io_size=32M"
                + " --end_fsync=1 2>&1 || true");
    assertThat(freeMib(drive)).as("after overwriting").isGreaterThanOrEqualTo(RESERVE_MIB_MIN);
    assertThat(overwriting).contains("No space");

    script(point, write("unwritten", 8) + "; rm filler");
    Await.until("the space returns", () -> freeMib(drive) > RESERVE_MIB_MIN + 40);
    // fio ends at its first error, which an fsync has then yet to report.
    script(point, "sync -d image || true; " + write("image", 8));
    // The replica counts as full until the daemon's next heartbeat.
    cluster.awaitInStep();
  }

  private static String write(String name, int mib) {
    return "dd if=/dev/urandom of=%s bs=1M count=%d conv=notrunc,fsync 2>&1".formatted(name, mib);
  }

  private static long freeMib(Drive drive) throws Exception {
    TestCluster.shell("sync -f \"$1\"", drive.root());
    return Files.getFileStore(drive.root()).getUsableSpace() >> 20;
  }
}
