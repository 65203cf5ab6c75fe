package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.core.Shell;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Files that are larger than any of nine small disks (P26). */
@Tag("soak")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Needs({ROOT, FUSE, LOOP_DEVICES})
class LargeFilesIT extends ClusterCase {
  private static final int DISKS = 9;
  private static final int DISK_MIB = 640;
  private static final String SEGMENTS = "--segment-size=32MiB";

  private Path here;

  @BeforeEach
  void start() throws Exception {
    cluster = TestCluster.empty("large");
    cluster.startMaster();
    for (int number = 1; number <= DISKS; number++) {
      cluster.makeDisk(number, DISK_MIB + "M", "");
      cluster.startStorage(number);
      cluster.ready(TestCluster.storage(number));
    }
    succeeds("volume", "create", VOLUME, SEGMENTS);
    here = cluster.mount("here", VOLUME);
  }

  @AfterEach
  void stop() throws Exception {
    stopCluster();
  }

  @Test
  void fileOfTwoDisksSurvivesALostDiskAndEveryKindOfCopy() throws Exception {
    script(
        here,
        "head -c "
            + 2 * DISK_MIB
            + "M /dev/urandom >../original; dd if=../original of=large bs=1M conv=fsync");
    Path there = cluster.mount("there", VOLUME);
    isOriginal(there);

    destroyDisk(4);
    isOriginal(there);
    succeeds("storage", "remove", TestCluster.storage(4), "--gone");
    cluster.awaitInStep(Duration.ofMinutes(5));
    succeeds("volume", "check", VOLUME);

    succeeds("snapshot", "create", VOLUME, "s");
    script(here, "dd if=/dev/zero of=large bs=1M seek=95 count=2 conv=notrunc,fsync");
    assertThat(succeeds("snapshot", "diff", VOLUME, "s").lines().filter(line -> line.contains("/")))
        .singleElement()
        .asString()
        .contains("/large");
    script(here, "truncate -s 1000M large");
    isOriginal(there.resolve(".snapshots/s"));
    cluster.stop("here");
    cluster.stop("there");
    succeeds("snapshot", "revert", VOLUME, "s");
    holdsOriginal(VOLUME);
    succeeds("snapshot", "clone", VOLUME, "s", "branch");
    holdsOriginal("branch");

    Path target = cluster.top().resolve("backups");
    script(cluster.top(), "umask 077; echo secret >password");
    String password = "--password-file=" + cluster.top().resolve("password");
    succeeds("backup", "create", VOLUME, "--to=" + target, password);
    deleteVolume("branch");
    deleteVolume(VOLUME);
    succeeds("backup", "restore", VOLUME, "--as=restored", SEGMENTS, "--from=" + target, password);
    holdsOriginal("restored");
  }

  @Test
  void ext4InASparseImageSurvivesItsMount() throws Exception {
    Path inner = Files.createDirectory(cluster.top().resolve("inner"));
    cluster.directory().records().mounting(inner);
    String mount =
        "PATH=$PATH:/usr/sbin; mount -o loop image ../inner; trap 'umount ../inner' EXIT\n"
            .replace("../inner", inner.toString());
    script(
        here,
        "PATH=$PATH:/usr/sbin; truncate -s 4G image; mkfs.ext4 -q image\n"
            + mount
            + """
            cp -a /usr/include ../inner/tree
            dd if=/dev/urandom of=../inner/filler bs=1M count=100 conv=fsync
            rm ../inner/filler; sync -f ../inner
            before=$(stat -c %b image)
            fstrim ../inner
            (($(stat -c %b image) < before - 90 * 2048))
            """);

    script(
        here,
        mount
            + "pid="
            + cluster.process("here").pid()
            + "\n"
            + """
            cd ..; mkdir sent; : >synced
            for i in $(seq 100000); do
              head -c 70000 /dev/urandom >sent/$i
              mkdir inner/$i && cp sent/$i inner/$i/file && sync -d inner/$i/file inner/$i inner || break
              echo $i >>synced
              ((i != 60)) || (sleep 0.3; kill -9 $pid) &
            done
            wait
            """);

    script(
        cluster.mount("there", VOLUME),
        "PATH=$PATH:/usr/sbin; e2fsck -p -E journal_only image; e2fsck -fn image\n"
            + mount
            + """
            (($(wc -l <../synced) >= 60))
            while read -r i; do cmp ../sent/$i ../inner/$i/file; done <../synced
            diff -r --no-dereference /usr/include ../inner/tree
            """);
    provesEqual();
  }

  private static void destroyDisk(int number) throws Exception {
    cluster.kill(TestCluster.storage(number));
    script(
        cluster.directory().data(TestCluster.storage(number)),
        "(($(du -sm . | cut -f1) > 100)); rm -r ./*");
  }

  private static void holdsOriginal(String volume) throws Exception {
    isOriginal(cluster.mount("check", volume));
    cluster.stop("check");
  }

  private static void isOriginal(Path directory) throws Exception {
    script(
        directory,
        "dd if=large bs=1M iflag=direct status=none | cmp - "
            + Shell.quote(cluster.top().resolve("original")));
  }

  private static String succeeds(String... words) throws Exception {
    TestCluster.Said said = cluster.lockstep(words);
    System.out.print(said.out());
    assertThat(said.exitCode()).as(said.err()).isZero();
    return said.out();
  }
}
