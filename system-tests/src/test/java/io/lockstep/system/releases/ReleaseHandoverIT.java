package io.lockstep.system.releases;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.mounts.HandoverLoad;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Hands mounts over between a release and this version, in both directions, under programs that
 * keep files open and check their results (P17).
 */
@Tag("soak")
@Needs(FUSE)
class ReleaseHandoverIT extends ClusterCase {
  private static final String BEGUN_BY_OLDER = "mount";
  private static final String BEGUN_BY_NEWER = "mount-2";

  private Path older;
  private HandoverLoad load;

  @AfterEach
  void stop() throws Exception {
    stopCluster();
  }

  @Test
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void mountOfEitherVersionGoesToTheOtherAndBack() throws Exception {
    Path top = TestCluster.runDirectory("release-handover");
    Path newer = TestCluster.launcher();
    older = RollingUpgradeIT.releaseLauncher(top, RollingUpgradeIT.LAST_RELEASE);
    Path launcher = Files.createSymbolicLink(top.resolve("launcher"), older);
    cluster = TestCluster.empty(top, launcher, Map.of());
    cluster.startDaemons(1, 3);
    cluster.createVolume(VOLUME, 3);
    HandoverMount first = new HandoverMount(cluster, BEGUN_BY_OLDER, "handover");
    Files.delete(launcher);
    Files.createSymbolicLink(launcher, newer);
    HandoverMount second = new HandoverMount(cluster, BEGUN_BY_NEWER, "handover");
    isServedBy(BEGUN_BY_OLDER, older);
    isServedBy(BEGUN_BY_NEWER, newer);

    Path scratch = Files.createDirectory(top.resolve("scratch"));
    try (HandoverLoad programs = new HandoverLoad(first.point(), second.point(), scratch)) {
      load = programs;
      Await.until("all programs work", load.progress());
      handOver(first, BEGUN_BY_OLDER, newer);
      handOver(second, BEGUN_BY_NEWER, older);
      handOver(first, BEGUN_BY_OLDER, older);
      handOver(second, BEGUN_BY_NEWER, newer);
      load.finish();
      assertThat(load.errors()).isZero();
    }
  }

  private void handOver(HandoverMount mount, String role, Path version) throws Exception {
    mount.upgrade(version, load::progress);
    isServedBy(role, version);
  }

  private void isServedBy(String role, Path version) throws Exception {
    String command = Files.readString(Path.of("/proc/" + cluster.process(role).pid(), "cmdline"));
    assertThat(command.contains(TestCluster.environment().get("LOCKSTEP_DIST") + "/lib/"))
        .as("%s runs this version: %s", role, command)
        .isEqualTo(!version.equals(older));
  }
}
