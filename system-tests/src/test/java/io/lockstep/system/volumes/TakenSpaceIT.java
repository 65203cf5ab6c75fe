package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/** Tests what the commands say about the room that snapshots take. */
@Timeout(Await.TEST_SECONDS)
@SharedCluster
@Tag("long")
@Needs(FUSE)
class TakenSpaceIT extends ClusterCase {
  private static final String NAME = "taken";
  private static final long FILE_BYTES = 4 << 20;

  private static JsonNode volume() throws Exception {
    return cluster.ask("volume", "info", NAME, "--output=json").json();
  }

  @Test
  void snapshotsTakeOnlyTheBlocksThatHaveChanged() throws Exception {
    cluster.createVolume(NAME, 3);
    Path mount = cluster.mount("mount-taken", NAME);
    try {
      script(mount, "dd if=/dev/urandom of=image bs=1M count=4 conv=fsync");
      for (int i = 1; i <= 2; i++) {
        assertThat(cluster.ask("snapshot", "create", NAME, "s" + i).exitCode()).isZero();
        script(mount, "dd if=/dev/urandom of=image bs=4K count=1 conv=notrunc,fsync");
      }
      Await.until(
          "the daemons have measured both new blocks, and the old ones once",
          () -> {
            long moreBytes = volume().path("takenBytes").asLong() - FILE_BYTES;
            return moreBytes >= 2 * 4096 && moreBytes < FILE_BYTES / 4;
          });
      JsonNode volume = volume();
      assertThat(volume.path("liveFiles").asLong()).isEqualTo(1);
      assertThat(volume.path("inodes").asLong()).isEqualTo(3);
      assertThat(volume.path("bytes").asLong()).isGreaterThanOrEqualTo(3 * FILE_BYTES);
    } finally {
      cluster.stop("mount-taken");
      deleteVolume(NAME);
    }
  }

  @Test
  @Tag("soak")
  void idleCloneFreesWhatItHasOverwrittenWhenItsOriginGoes() throws Exception {
    cluster.createVolume("origin", 3);
    try {
      Path origin = cluster.mount("mount-origin", "origin");
      script(origin, "dd if=/dev/urandom of=image bs=1M count=4 conv=fsync");
      cluster.stop("mount-origin");
      assertThat(cluster.ask("snapshot", "create", "origin", "s").exitCode()).isZero();
      assertThat(cluster.ask("snapshot", "clone", "origin", "s", NAME).exitCode()).isZero();
      Path clone = cluster.mount("mount-clone", NAME);
      script(clone, "dd if=/dev/urandom of=image bs=1M count=3 conv=notrunc,fsync");
      cluster.stop("mount-clone");
      Await.until("both are counted", () -> takenBytes() > 3 * FILE_BYTES / 2);

      deleteVolume("origin");

      Await.until("the room is back", () -> takenBytes() < 5 * FILE_BYTES / 4);
    } finally {
      deleteVolume("origin");
      deleteVolume(NAME);
    }
  }

  /** Before the daemons have measured it, neither wait above ends. */
  private static long takenBytes() throws Exception {
    return volume().path("takenBytes").asLong(3 * FILE_BYTES / 2);
  }
}
