package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** Adds and destroys disks under a volume. Each storage daemon has a small ext4 of its own. */
@Tag("soak")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class ChangingDisksIT extends ClusterCase {

  private final List<Path> disks = new ArrayList<>();

  private void start(int count, int mib) throws Exception {
    cluster = TestCluster.empty("disks");
    cluster.startMaster();
    cluster.ready(TestCluster.MASTER);
    addDisks(count, mib);
    cluster.createVolume(VOLUME, 3);
  }

  private void addDisks(int count, int mib) throws Exception {
    for (int i = 0; i < count; i++) {
      String role = TestCluster.storage(disks.size() + 1);
      Path disk = cluster.directory().data(role);
      cluster.directory().records().mounting(disk);
      TestCluster.shell(
          "mkdir -p \"$1\"; truncate -s $2M \"$1.img\"; mkfs.ext4 -q -m 0 \"$1.img\";"
              + " mount -o loop \"$1.img\" \"$1\"",
          disk,
          mib);
      cluster.closes(() -> TestCluster.shell("umount \"$1\"", disk));
      disks.add(disk);
      cluster.startStorage(disks.size());
    }
    for (int number = 1; number <= disks.size(); number++) {
      cluster.ready(TestCluster.storage(number));
    }
  }

  @AfterEach
  void stop() throws Exception {
    stopCluster();
  }

  @Test
  void eachAddedDiskGivesAFullVolumeMoreRoom() throws Exception {
    start(3, 768);
    Path mount = cluster.mount(TestCluster.MOUNT, VOLUME);
    int files = fill(mount, 0);
    addDisks(1, 768);
    files = fill(mount, files);
    addDisks(2, 1152);
    files = fill(mount, files);

    long total = 0;
    for (Path disk : disks) {
      total += Files.getFileStore(disk).getTotalSpace();
    }
    double percent = 100.0 * 3 * files * CheckedFiles.FILE_BYTES / total;
    System.out.printf("the files, times three, take %.1f %% of all disks%n", percent);
    assertThat(percent).isGreaterThanOrEqualTo(80);
    assertThat(Collections.max(fills()) - Collections.min(fills())).isLessThanOrEqualTo(15);
    Path other = cluster.mount(TestCluster.MOUNT + "-2", VOLUME);
    for (int file = 0; file < files; file++) {
      CheckedFiles.check(other.resolve("f" + file), file);
    }
  }

  /** Writes files until ENOSPC stays although no move is left. Returns how many there are then. */
  private int fill(Path mount, int first) throws Exception {
    long ms = Await.until("writing goes on", () -> tryWrite(mount, first));
    int files = first + 1;
    int refusals = 0;
    for (int calmSeconds = 0; calmSeconds < 10; ) {
      if (tryWrite(mount, files)) {
        files++;
        calmSeconds = 0;
      } else {
        JsonNode repair = cluster.ask("heal", "status", "--output=json").json().path("repair");
        assertThat(++refusals).as("refusals: %s", repair).isLessThan(200);
        calmSeconds = repair.path("movesLeft").asInt() > 0 ? 0 : calmSeconds + 1;
        Thread.sleep(1000);
      }
    }
    System.out.printf(
        "writing began after %d ms; %d files, %d refusals, disks at %s %%%n",
        ms, files, refusals, fills());
    assertThat(files - first).isGreaterThan(100);
    return files;
  }

  private static boolean tryWrite(Path mount, int file) throws Exception {
    try {
      CheckedFiles.write(mount.resolve("f" + file), file);
      return true;
    } catch (IOException e) {
      assertThat(e).hasMessageContaining("No space left on device");
      Files.deleteIfExists(mount.resolve("f" + file));
      return false;
    }
  }

  private List<Long> fills() throws IOException {
    List<Long> fills = new ArrayList<>();
    for (Path disk : disks) {
      FileStore store = Files.getFileStore(disk);
      fills.add(100 - 100 * store.getUsableSpace() / store.getTotalSpace());
    }
    return fills;
  }

  @Test
  void destroyedDisksAreRebuiltUnderLoadWithoutACommand() throws Exception {
    start(6, 512);
    assertThat(cluster.ask("cluster", "set", "--repair-after=15s").out()).contains("15s");
    Path one = cluster.mount(TestCluster.MOUNT, VOLUME);
    Path two = cluster.mount(TestCluster.MOUNT + "-2", VOLUME);
    CheckedFiles.during(
        one,
        two,
        () -> {
          destroy(1);
          destroy(2);
        });
    cluster.awaitRest();
    TestCluster.Said check = cluster.ask("volume", "check", VOLUME);
    assertThat(check.exitCode()).as(check.out() + check.err()).isZero();

    assertThat(cluster.ask("repair", "pause").exitCode()).isZero();
    assertThat(cluster.lockstep("doctor").out())
        .contains("lockstep repair resume", "storage remove --gone storage-1");
    assertThat(cluster.ask("repair", "resume").out()).containsPattern("15s +no");
  }

  /** From now on, each call to this filesystem fails, and it writes nothing. */
  private void destroy(int number) throws Exception {
    String name = TestCluster.storage(number);
    int held = Collections.frequency(cluster.members().findValuesAsString("name"), name);
    assertThat(held).as("replicas on %s", name).isGreaterThan(1);
    TestCluster.shell("mountpoint -q \"$1\"; xfs_io -x -c shutdown \"$1\"", disks.get(number - 1));
    long ms =
        Await.until(
                name + " has no replica",
                Duration.ofMinutes(4),
                () -> !cluster.members().findValuesAsString("name").contains(name))
            + cluster.awaitInStep();
    System.out.println(held + " replicas of " + name + " are rebuilt after " + ms + " ms");
    System.out.print(cluster.ask("heal", "status").out());
  }
}
