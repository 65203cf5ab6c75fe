package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * sync(2) and syncfs(2) wait for a mount (P57). The scenes are in {@code syncs.py}. Those with
 * sync(2) run only in the soak, because it waits for the mounts and disks of all other tests, too.
 */
@SharedCluster
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class SyncCallsIT extends ClusterCase {
  @Test
  void syncfsWaitsAndAKillLeavesNoDevice() throws Exception {
    Path point = cluster.mount("mount-syncfs", VOLUME);
    Path device = Path.of("/sys/dev/block", script(point, "mountpoint -d ."));
    String use = Files.readString(device.resolve("diskseq"));
    play("mount-syncfs", point, "syncfs", "killed");
    TestCluster.shell("umount -ic \"$1\"", point);
    Await.until("the loop device is free", () -> !isInUse(device, use));
  }

  /** The kernel gives a device a new sequence number for each use. */
  private static boolean isInUse(Path device, String use) throws IOException {
    try {
      return Files.readString(device.resolve("diskseq")).equals(use);
    } catch (NoSuchFileException _) {
      return false;
    }
  }

  @Test
  @Tag("soak")
  void syncfsWaitsThroughAHandover() throws Exception {
    HandoverMount mount = new HandoverMount(cluster, "mount-syncfs-kept", "handover,writeback=off");
    play("mount-syncfs-kept", mount.point(), "handover");
    mount.awaitSuccessor();
    cluster.stop(mount.keeper());
  }

  @Test
  @Tag("soak")
  void syncWaitsButNotThroughALongOutage() throws Exception {
    Path point = cluster.mount("mount-sync", VOLUME);
    play("mount-sync", point, "sync", "outage");
    cluster.stop("mount-sync");
    cluster.awaitInStep();
  }

  private static void play(String role, Path point, String... scenes) throws Exception {
    List<String> daemons = new ArrayList<>();
    for (int i = 1; i <= 3; i++) {
      daemons.add(Long.toString(cluster.process(TestCluster.storage(i)).pid()));
    }
    Path program =
        TestCluster.launcher().resolveSibling("system-tests/src/test/resources/programs/syncs.py");
    List<String> command = new ArrayList<>(List.of("python3", program.toString()));
    command.add(own(point).toString());
    command.add(Long.toString(cluster.process(role).pid()));
    command.add(String.join(",", daemons));
    command.addAll(List.of(scenes));
    TestCluster.Said said = TestCluster.runProgram(Map.of(), command, Duration.ofMinutes(5));
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
  }
}
