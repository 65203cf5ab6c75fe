package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.core.Need.UNKILLABLE_DROP;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.KilledMount;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.UserError;
import io.lockstep.tools.mounts.MountPoint;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a mount which does not answer is taken away only if it is dead. */
@Tag("long")
@Needs({ROOT, FUSE})
class DeadMountIT extends ClusterCase {
  private static final String STORAGE = TestCluster.storage(1);

  @BeforeAll
  static void start() throws Exception {
    start("dead", 1);
  }

  /** A user with another home directory has no record of the mount, as is the case for root. */
  @Test
  @Tag("soak")
  void slowMountSurvivesTheMountOfAnotherUser() throws Exception {
    Path point = cluster.mount("mount-slow", VOLUME, "soft");
    MountTable.Row before = MountTable.read().on(point).orElseThrow();
    long pid = cluster.process("mount-slow").pid();
    cluster.freeze(TestCluster.MASTER);
    Said said;
    try {
      Path home = Files.createDirectory(cluster.top().resolve("home"));
      said =
          TestCluster.run(
              Map.of("HOME", home.toString()),
              List.of("mount", VOLUME, point.toString(), "--wait=0", "--dir=" + cluster.top()));
    } finally {
      cluster.resume(TestCluster.MASTER);
    }
    assertThat(said.exitCode()).as(said.err()).isEqualTo(1);
    assertThat(said.err().lines())
        .containsExactly(
            "lockstep: the mount of process %d on %s does not answer; lockstep umount --force %s takes it away"
                .formatted(pid, point, point));
    assertThat(MountTable.read().on(point)).contains(before);
    Files.writeString(point.resolve("after"), "works");
    assertThat(point.resolve("after")).hasContent("works");
    cluster.stop("mount-slow");
  }

  /** This mount has only its kernel side: its server never answers. */
  @Test
  void silentMountOfAnotherUserIsRefusedUntilTheKernelSaysThatItIsDead() throws Exception {
    Path point = Files.createDirectory(cluster.top().resolve("others"));
    cluster.directory().records().mounting(point);
    Process server =
        new ProcessBuilder(
                "bash",
                "-ec",
                // With the newer system calls, mount(8) would ask the silent mount for its id.
                "exec 9<>/dev/fuse; LIBMOUNT_FORCE_MOUNT2=always mount -i -t fuse.lockstep -o"
                    + " fd=9,rootmode=40000,user_id=65534,group_id=65534,allow_other lockstep"
                    + " \"$0\"; exec sleep 1000",
                point.toString())
            .inheritIO()
            .start();
    MountPoint mount = new MountPoint(point);
    try {
      Await.until("mounted", mount::isThere);
      assertThatThrownBy(() -> mount.clearIfDead(cluster.top()))
          .isInstanceOf(UserError.class)
          .hasMessageContaining("of user 65534")
          .hasMessageContaining("lockstep umount --force " + point);
      assertThat(mount.isThere()).isTrue();
    } finally {
      server.destroyForcibly().waitFor();
    }
    mount.clearIfDead(cluster.top());
    assertThat(mount.isThere()).isFalse();
  }

  @Test
  @Tag("soak")
  void silentMountOfAHiddenProcessIsNotAborted() throws Exception {
    Path point = cluster.mount("mount-hidden", VOLUME);
    // Private copies of other mounts would keep those alive after their unmount.
    String dropOthers =
        "findmnt -lnt fuse.lockstep,fuseblk.lockstep -o TARGET | grep -vxF \"$0\" | xargs -r umount -icl; \"$@\"";
    cluster.freeze("mount-hidden");
    Said said;
    try {
      said =
          TestCluster.runProgram(
              Map.of("HOME", Files.createTempDirectory(cluster.top(), "home").toString()),
              List.of(
                  "unshare",
                  "--pid",
                  "--fork",
                  "--mount-proc",
                  "--propagation=private",
                  "sh",
                  "-c",
                  dropOthers,
                  point.toString(),
                  TestCluster.launcher().toString(),
                  "mount",
                  VOLUME,
                  point.toString(),
                  "--dir=" + cluster.top()));
    } finally {
      cluster.resume("mount-hidden");
    }
    assertThat(said.err()).contains("of an unknown process", "umount --force " + point);
    Files.writeString(point.resolve("hidden"), "works");
    cluster.stop("mount-hidden");
  }

  @Test
  @Needs(UNKILLABLE_DROP)
  void mountThatWasKilledWhileItDroppedPagesIsReplacedByTheNext() throws Exception {
    Path here = cluster.beginMount("mount-a", VOLUME);
    Path there = cluster.mount("mount-b", VOLUME);
    cluster.ready("mount-a");
    for (boolean detached : List.of(false, true)) {
      try (StuckMount stuck = new StuckMount(cluster, cluster.process("mount-a"), here)) {
        stuck.kill(there, STORAGE);
        stuck.killHelpers();
        KilledMount found = killedOn(here).get(0);
        if (detached) {
          TestCluster.shell("umount -icl \"$1\"", here);
        }
        stuck.assertHangs();
        cluster.mount("mount-a", VOLUME);
        stuck.assertFreed();
        assertThat(found.tryFree()).as("the next mount may have its number").isFalse();
        stuck.awaitWriter();
        assertThat(here.resolve("file-" + found.pid())).content().startsWith("text");
      }
    }
    cluster.stop("mount-a");
    cluster.stop("mount-b");
  }

  @Test
  @Needs(UNKILLABLE_DROP)
  void detachedMountIsFoundAndFreedOnlyWhenItsKeeperIsDeadToo() throws Exception {
    Path there = cluster.beginMount("mount-d", VOLUME);
    Path here = new HandoverMount(cluster, "mount-c", "handover").point();
    cluster.ready("mount-d");
    try (StuckMount stuck = new StuckMount(cluster, cluster.process("mount-c"), here)) {
      stuck.kill(there, STORAGE);
      TestCluster.shell("umount -icl \"$1\"", here);
      assertThat(new MountPoint(here).freeKilled()).as("the keeper lives").isEmpty();
      stuck.killHelpers();
      assertThat(new MountPoint(there).freeKilled()).as("another directory").isEmpty();
      Said doctor = withoutCluster("doctor");
      assertThat(doctor.out()).contains("was killed", "lockstep umount --force " + here);
      assertThat(doctor.exitCode()).isOne();
      stuck.assertHangs();

      Said umount = withoutCluster("umount", "--force", here.toString());
      assertThat(umount.exitCode()).as(umount.err()).isZero();
      stuck.assertFreed();
      assertThat(killedOn(here)).isEmpty();
      stuck.awaitWriter();
    }
    forceSparesANewerMount(there);
    cluster.stop("mount-d");
  }

  private static void forceSparesANewerMount(Path there) throws Exception {
    Path here = cluster.mount("mount-e", VOLUME);
    try (StuckMount stuck = new StuckMount(cluster, cluster.process("mount-e"), here)) {
      stuck.kill(there, STORAGE);
      stuck.killHelpers();
      TestCluster.shell("umount -icl \"$1\" && mount --bind \"$2\" \"$1\"", here, there);
      assertThat(withoutCluster("umount", "--force", here.toString()).err())
          .contains("is freed", "another mount now");
      stuck.assertFreed();
      stuck.awaitWriter();
      assertThat(new MountPoint(here).isMounted()).isTrue();
      TestCluster.shell("umount -ic \"$1\"", here);
    }
  }

  private static List<KilledMount> killedOn(Path point) {
    return KilledMount.all().stream()
        .filter(mount -> mount.directory().equals(point.toString()))
        .toList();
  }

  /** In a new home, which has no record of any mount either. */
  private static Said withoutCluster(String... words) throws Exception {
    Path home = Files.createTempDirectory(cluster.top(), "home");
    return TestCluster.run(Map.of("HOME", home.toString()), List.of(words));
  }
}
