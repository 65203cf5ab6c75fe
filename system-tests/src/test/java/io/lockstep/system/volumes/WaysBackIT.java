package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A deletion and a revert are undone by the commands that they print, on small disks (P48). */
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class WaysBackIT extends ClusterCase {
  private static final int DISKS = 2;

  /** More than half of what a disk has room for. */
  private static final String FILL = "dd if=/dev/zero of=large bs=1M count=220 conv=fsync";

  @BeforeAll
  static void startOnSmallDisks() throws Exception {
    cluster = TestCluster.empty("ways-back");
    cluster.startMaster();
    for (int number = 1; number <= DISKS; number++) {
      cluster.makeDisk(number, "512M", "");
      cluster.startStorage(number);
      cluster.ready(TestCluster.storage(number));
    }
  }

  @Test
  void printedCommandsUndoARevertAndADeletion() throws Exception {
    cluster.createVolume("photos", DISKS);
    Path top = cluster.mount("photos", "photos");
    script(top, "echo old >changed; echo old >removed");
    succeeds("snapshot", "create", "photos", "monday");
    script(top, "echo new >changed; rm removed; echo new >added; echo new >more");
    cluster.stop("photos");

    Said reverted = succeeds("snapshot", "revert", "photos", "monday");
    assertThat(reverted.out()).isEqualTo("reverted photos to snapshot monday\n");
    // The root directory has changed, too.
    assertThat(reverted.err()).contains("2 newer, resets 2 changed, and brings back 1 deleted");

    Said deleted = succeeds("volume", "delete", "photos", "--force");
    assertThat(deleted.err()).contains("2 files and directories", "2 snapshots");
    assertThat(succeeds("volume", "list").out()).doesNotContain("photos");
    assertThat(succeeds("volume", "list", "--deleted").out()).contains("photos");
    cluster.createVolume("photos", DISKS);
    Said taken = follow(deleted, "volume undelete");
    assertThat(taken.exitCode()).isEqualTo(1);
    assertThat(taken.err()).contains("--as");
    assertThat(succeeds("volume", "delete", "photos").err()).contains("final");
    awaitGone("photos");

    assertThat(follow(deleted, "volume undelete").exitCode()).isZero();
    assertThat(follow(reverted, "snapshot revert").exitCode()).isZero();
    assertThat(script(cluster.mount("photos", "photos"), "grep '' * .snapshots/monday/removed"))
        .isEqualTo("added:new\nchanged:new\nmore:new\n.snapshots/monday/removed:old");
    cluster.stop("photos");
    assertThat(succeeds("snapshot", "delete", "photos", "monday").out()).contains("deleted");

    deleted = succeeds("volume", "delete", "photos", "--force");
    assertThat(follow(deleted, "volume delete").err()).contains("cannot be undone");
    assertThat(cluster.ask("volume", "undelete", "photos").exitCode()).isEqualTo(1);
  }

  /** In the gate, DeletedRoomTest and WaysBackTest show this. */
  @Test
  @Tag("soak")
  void deletedVolumeYieldsItsRoomBeforeAWriteOrReservationFails() throws Exception {
    cluster.createVolume("first", DISKS);
    cluster.createVolume("second", DISKS);
    cluster.createVolume("third", DISKS);
    script(cluster.mount("first", "first"), FILL);
    cluster.stop("first");
    Path second = cluster.mount("second", "second");
    Path third = cluster.mount("third", "third");

    assertThat(succeeds("volume", "delete", "first", "--force").err()).contains("undelete");
    // Less than the size of a disk, but more than it would have free without that volume.
    assertThat(script(second, "fallocate -l 420M large 2>&1 || true")).contains("No space left");
    script(second, FILL);
    assertThat(succeeds("volume", "list", "--deleted").out()).doesNotContain("first");
    cluster.stop("second");

    assertThat(succeeds("volume", "delete", "second", "--force").err()).contains("undelete");
    script(third, "fallocate -l 220M large");
    assertThat(script(third, "fallocate -l 220M more 2>&1 || true")).contains("No space left");
    cluster.createVolume("tiny", DISKS);
    script(cluster.mount("tiny", "tiny"), "head -c 32K /dev/urandom >file");
    cluster.stop("tiny");
    script(third, "cat /dev/zero >more || true");
    assertThat(succeeds("volume", "delete", "tiny", "--force").err()).contains("undelete");
    assertThat(script(third, "fallocate -l 50M most 2>&1 || true")).contains("No space left");
    script(third, "rm -f large more most");
    succeeds("volume", "undelete", "tiny");
    deleteVolume("tiny");
    cluster.stop("third");
    deleteVolume("third");
  }

  @Test
  @Tag("soak")
  void scriptDoesNotRevertWithoutAWayBack() throws Exception {
    succeeds("volume", "create", "closed", "--replicas=" + DISKS, "--min-replicas=" + DISKS);
    succeeds("snapshot", "create", "closed", "monday");
    // A set that waits for its second disk gets no snapshot.
    cluster.kill(TestCluster.storage(1));
    cluster.kill(TestCluster.storage(2));
    cluster.startStorage(1);
    try {
      Await.until("the set is closed", () -> cluster.ask("doctor").out().contains("is closed"));
      Said refused = cluster.ask("snapshot", "revert", "closed", "monday");
      assertThat(refused.exitCode()).isEqualTo(1);
      assertThat(refused.err()).contains("no snapshot of the present state", "add --force");
    } finally {
      cluster.startStorage(2);
    }
    cluster.awaitRest();
    deleteVolume("closed");
  }

  /** Waits for the end of a deletion that is final. */
  private static void awaitGone(String name) {
    Await.until(name + " is gone", () -> cluster.ask("volume", "info", name).exitCode() != 0);
  }

  private static Said succeeds(String... words) {
    Said said = cluster.ask(words);
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
    return said;
  }

  /** Runs the command of this name that an earlier one has printed. */
  private static Said follow(Said earlier, String command) {
    System.out.print(earlier.out() + earlier.err());
    String line =
        earlier
            .err()
            .lines()
            .filter(each -> each.contains("lockstep " + command))
            .findFirst()
            .orElseThrow();
    return TestCluster.askAlone(List.of(line.substring(line.indexOf(command)).split(" ")));
  }
}
