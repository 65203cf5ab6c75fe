package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.releases.RollingUpgradeIT;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * The life of a volume that release 0.1 has stored on small disks: it gains replica sets after the
 * migration, and each command that covers a whole volume covers them all (P22).
 */
@Tag("soak")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class ManySetsIT extends ClusterCase {
  private static final int FILE_BYTES = 4 << 20;

  private Path mount;
  private int files;

  @Test
  @Timeout(value = 20, unit = TimeUnit.MINUTES)
  void volumeOfAReleaseGrows() throws Exception {
    storeWithTheRelease();
    startMaster();
    succeeds("cluster", "upgrade");
    startDaemons(1, 3);
    HandoverMount kept = new HandoverMount(cluster, "kept", "handover");
    mount = kept.point();
    write();
    long oneDisk = Files.getFileStore(mount).getTotalSpace();
    assertThat(sets()).isEqualTo(1);
    Path backup = cluster.top().resolve("backup");
    succeeds("metadata", "backup", backup.toString());
    int backedUp = files;

    startDaemons(4, 4);
    growTo(4);
    assertThat(Files.getFileStore(mount).getTotalSpace()).isCloseTo(4 * oneDisk / 3, within(4096L));
    try (InputStream open = Files.newInputStream(mount.resolve("f" + (files - 1)))) {
      kept.kill();
      kept.awaitSuccessor();
      assertThat(open.readAllBytes()).isEqualTo(bytes(files - 1));
    }
    cluster.awaitInStep();
    succeeds("scrub", VOLUME);
    succeeds("volume", "check", VOLUME);

    restore(backup, backedUp);
    cloneAndRevert();
    succeeds("volume", "delete", VOLUME, "--force", "--now");
    hasAllFiles(cluster.mount("branch", "branch"));
    cluster.stop("branch");
    succeeds("volume", "delete", "branch", "--force", "--now");
    Await.until(
        "no replica is left",
        () ->
            TestCluster.shell("find \"$1\"/*/replicas -mindepth 1 -prune", cluster.top())
                .isEmpty());
  }

  private void storeWithTheRelease() throws Exception {
    Path top = TestCluster.runDirectory("sets");
    Path launcher =
        Files.createSymbolicLink(
            top.resolve("launcher"), RollingUpgradeIT.releaseLauncher(top, "2944d894"));
    cluster = TestCluster.empty(top, launcher, Map.of());
    for (int number = 1; number <= 4; number++) {
      cluster.makeDisk(number, "320M", "");
    }
    startMaster();
    startDaemons(1, 3);
    cluster.createVolume(VOLUME, 3);
    mount = cluster.mount("old", VOLUME);
    while (files < 4) {
      write();
    }
    for (String role : List.of("old", "storage-1", "storage-2", "storage-3", TestCluster.MASTER)) {
      cluster.stop(role);
    }
    Files.delete(launcher);
    Files.createSymbolicLink(launcher, TestCluster.launcher());
  }

  private static void startMaster() throws Exception {
    cluster.startMaster();
    cluster.ready(TestCluster.MASTER);
  }

  private static void startDaemons(int first, int last) throws Exception {
    for (int number = first; number <= last; number++) {
      cluster.startStorage(number);
    }
    for (int number = first; number <= last; number++) {
      cluster.ready(TestCluster.storage(number));
    }
  }

  private void growTo(int count) {
    Await.until(
        count + " sets",
        () -> {
          // The master learns sizes by heartbeats, so the volume must grow no faster than that.
          Thread.sleep(1000);
          write();
          return sets() >= count;
        });
  }

  /** Newer files come back in lost+found, and get their names again. */
  private void restore(Path backup, int backedUp) throws Exception {
    Map<String, String> names = new HashMap<>();
    for (int i = backedUp; i < files; i++) {
      names.put(
          "lost+found/inode-" + Files.getAttribute(mount.resolve("f" + i), "unix:ino"), "f" + i);
    }
    cluster.stop("kept");
    cluster.stop(TestCluster.MASTER);
    Path master = cluster.directory().data(TestCluster.MASTER);
    Files.move(master, cluster.top().resolve("lost"));
    Said restored =
        TestCluster.run(
            Map.of(), List.of("metadata", "restore", backup.toString(), "--data=" + master));
    assertThat(restored.exitCode()).as(restored.err()).isZero();
    startMaster();
    Await.until("all sets are found", () -> sets() >= 4);
    cluster.awaitInStep();
    mount = cluster.mount("restored", VOLUME);
    for (Map.Entry<String, String> name : names.entrySet()) {
      Files.move(mount.resolve(name.getKey()), mount.resolve(name.getValue()));
    }
    hasAllFiles(mount);
  }

  private void cloneAndRevert() throws Exception {
    succeeds("snapshot", "create", VOLUME, "s");
    for (int i = 0; i < files; i++) {
      Files.write(mount.resolve("f" + i), new byte[10_000], StandardOpenOption.WRITE);
    }
    hasAllFiles(mount.resolve(".snapshots/s"));
    succeeds("snapshot", "clone", VOLUME, "s", "branch");
    cluster.stop("restored");
    succeeds("snapshot", "revert", VOLUME, "s");
    hasAllFiles(cluster.mount("reverted", VOLUME));
    cluster.stop("reverted");
  }

  private void write() throws IOException {
    Files.write(mount.resolve("f" + files), bytes(files));
    files++;
  }

  private void hasAllFiles(Path directory) throws IOException {
    for (int i = 0; i < files; i++) {
      assertThat(Arrays.mismatch(Files.readAllBytes(directory.resolve("f" + i)), bytes(i)))
          .as("f" + i)
          .isEqualTo(-1);
    }
  }

  private static byte[] bytes(int file) {
    byte[] bytes = new byte[FILE_BYTES];
    new Random(file).nextBytes(bytes);
    return bytes;
  }

  private static long sets() throws IOException {
    return cluster.members().findValues("set").stream().distinct().count();
  }

  private static void succeeds(String... words) {
    Said said = cluster.ask(words);
    System.out.print(said.out());
    assertThat(said.exitCode()).as(said.err()).isZero();
  }
}
