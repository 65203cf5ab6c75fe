package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Shell;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import java.io.FileOutputStream;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A file on four small disks with one replica each, so that a disk is a replica set (P26). */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs({ROOT, FUSE, LOOP_DEVICES})
class SegmentFaultsIT extends ClusterCase {
  private static final int DISKS = 4;
  private static final int SEGMENT_MIB = 8;
  private static final int PIECES = 48;

  @BeforeEach
  void start() throws Exception {
    cluster = TestCluster.empty("segments");
    cluster.startMaster();
    for (int number = 1; number <= DISKS; number++) {
      cluster.makeDisk(number, "256M", "");
      cluster.startStorage(number);
      cluster.ready(TestCluster.storage(number));
    }
    succeeds("volume", "create", VOLUME, "--replicas=1", "--segment-size=" + SEGMENT_MIB + "MiB");
    script(
        cluster.top(),
        "for i in $(seq 0 %d); do { echo \"piece $i.\"; cat /dev/urandom; } | head -c %dM; done >original"
            .formatted(PIECES - 1, SEGMENT_MIB));
  }

  @AfterEach
  void stop() throws Exception {
    stopCluster();
  }

  @Test
  void onlyTheRangesOfAnAbsentSetFail() throws Exception {
    script(cluster.mount("here", VOLUME), "dd if=../original of=large bs=1M conv=fsync");
    cluster.stop("here");
    succeeds("repair", "pause");
    cluster.awaitInStep();
    int disk =
        diskWhose(
            pieces -> !pieces.isEmpty() && !pieces.contains(0) && !pieces.contains(PIECES - 1));
    List<Integer> absent = piecesOn(disk);
    cluster.kill(TestCluster.storage(disk));

    Path there = cluster.mount("there", VOLUME, "soft");
    for (int piece = 0; piece < PIECES; piece++) {
      String read = "dd bs=1M count=1 skip=" + piece * SEGMENT_MIB;
      if (!absent.contains(piece)) {
        script(there, "cmp <(%1$s if=large iflag=direct) <(%1$s if=../original)".formatted(read));
      } else if (piece == absent.get(0)) {
        assertThat(script(there, "! " + read + " if=large iflag=direct of=/dev/null 2>&1"))
            .contains("Input/output error", "0+0 records in");
      }
    }

    cluster.startStorage(disk);
    cluster.ready(TestCluster.storage(disk));
    script(there, "cmp large ../original");
  }

  @Test
  void writerGoesOnWhenAnotherProgramFillsItsDisk() throws Exception {
    Path here = cluster.mount("here", VOLUME);
    script(here, "dd if=../original of=large bs=1M count=17 conv=fsync");
    Path disk =
        cluster.directory().data(TestCluster.storage(diskWhose(pieces -> pieces.contains(2))));
    script(disk, "fallocate -l $(($(df --output=avail -k . | tail -n 1) - 2048))K filler");

    script(here, "dd if=../original of=large bs=1M skip=17 seek=17 conv=notrunc,fsync");

    script(cluster.mount("there", VOLUME), "cmp large ../original");
  }

  @Test
  void openFileOutlivesTheProcessOfItsMount() throws Exception {
    HandoverMount mount = new HandoverMount(cluster, "here", "handover");
    try (InputStream original = Files.newInputStream(cluster.top().resolve("original"));
        FileOutputStream large =
            new FileOutputStream(mount.point().resolve("large").toFile(), /* append= */ true)) {
      large.write(original.readNBytes(20_000_000));
      mount.upgrade(() -> () -> true);
      large.write(original.readNBytes(20_000_000));
      large.getFD().sync();
      mount.kill();
      large.write(original.readNBytes(20_000_000));
      mount.awaitSuccessor();
      large.getFD().sync();
    }

    script(cluster.mount("there", VOLUME), "head -c 60000000 ../original | cmp - large");
  }

  @Test
  void undeleteQuotaAndMetadataRestoreSeeOneFile() throws Exception {
    Path here = cluster.mount("here", VOLUME);
    script(here, "dd if=../original of=large bs=1M count=20 conv=fsync");
    succeeds("snapshot", "create", VOLUME, "s");
    script(here, "rm large; " + Shell.quote(TestCluster.launcher()) + " undelete large");
    Path backup = cluster.top().resolve("backup");
    succeeds("metadata", "backup", backup.toString());
    script(here, "dd if=../original of=large bs=1M skip=20 seek=20 conv=notrunc,fsync");
    cluster.stop("here");

    restore(backup);
    succeeds("volume", "set", VOLUME, "--quota=100MiB");

    Path there = cluster.mount("there", VOLUME);
    script(there, "cmp large ../original");
    assertThat(
            script(
                there,
                "! dd if=../original of=large bs=1M count=100 oflag=append conv=notrunc,fsync 2>&1"))
        .contains("Disk quota exceeded");
  }

  @Test
  void metadataRestoreFollowsARevertAndATruncation() throws Exception {
    Path here = cluster.mount("here", VOLUME);
    script(here, "head -c 90M ../original | tee cut >reverted; sync -d cut reverted");
    succeeds("snapshot", "create", VOLUME, "s");
    Path backup = cluster.top().resolve("backup");
    succeeds("metadata", "backup", backup.toString());
    script(here, "dd if=/dev/zero of=reverted bs=1M seek=20 count=1 conv=notrunc,fsync");
    cluster.stop("here");
    succeeds("snapshot", "revert", VOLUME, "s");
    String inode =
        script(
                cluster.mount("later", VOLUME),
                "truncate -s 9M cut; truncate -s 90M cut; stat -c %i reverted")
            .strip();
    cluster.stop("later");

    restore(backup);

    Path there = cluster.mount("there", VOLUME);
    script(there, "cat <(head -c 9M ../original) <(head -c 81M /dev/zero) | cmp - cut");
    script(there, "head -c 90M ../original | cmp - lost+found/inode-" + inode);
  }

  private static void restore(Path backup) throws Exception {
    cluster.stop(TestCluster.MASTER);
    Path master = cluster.directory().data(TestCluster.MASTER);
    Files.move(master, cluster.top().resolve("lost"));
    TestCluster.shell(
        "\"$1\" metadata restore \"$2\" --data \"$3\"", TestCluster.launcher(), backup, master);
    cluster.startMaster();
    cluster.ready(TestCluster.MASTER);
    cluster.awaitInStep();
  }

  private static int diskWhose(Predicate<List<Integer>> pieces) throws Exception {
    for (int disk = 1; disk <= DISKS; disk++) {
      if (pieces.test(piecesOn(disk))) {
        return disk;
      }
    }
    throw new AssertionError("INCONCLUSIVE: no disk has such pieces");
  }

  private static List<Integer> piecesOn(int disk) throws Exception {
    return script(
            cluster.directory().data(TestCluster.storage(disk)),
            "grep -rahoE 'piece [0-9]+[.]' . | tr -dc '0-9\\n'")
        .lines()
        .map(Integer::valueOf)
        .toList();
  }

  private static void succeeds(String... words) throws Exception {
    TestCluster.Said said = cluster.lockstep(words);
    assertThat(said.exitCode()).as(said.err()).isZero();
  }
}
