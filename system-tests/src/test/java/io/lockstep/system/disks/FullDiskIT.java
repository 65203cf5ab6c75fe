package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.fs.fuse.Posix.C;
import static io.lockstep.fs.fuse.Posix.check;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import tools.jackson.databind.JsonNode;

/**
 * Tests disks that fill up: one full disk of three is a failed member, and three full disks give
 * the writer ENOSPC.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class FullDiskIT extends ClusterCase {
  private static final int FILE_BYTES = 4 << 20;
  private static final int FILES_MAX = 60;

  private static Path mountPoint;

  @BeforeAll
  static void start() throws Exception {
    use(TestCluster.startOn("full", 3, Set.of(1, 2, 3)), 3);
    mountPoint = cluster.mount(TestCluster.MOUNT, VOLUME);
  }

  private static byte[] content(int file) {
    byte[] bytes = new byte[FILE_BYTES];
    new Random(file).nextBytes(bytes);
    return bytes;
  }

  /** Writes and syncs a file. Returns the errno with which that ended, or 0. */
  private int write(int file) throws Exception {
    int fd = Posix.open(mountPoint + "/file" + file, Posix.O_RDWR | Posix.O_CREAT);
    try {
      byte[] bytes = content(file);
      long written = 0;
      while (written < bytes.length) {
        // Like most programs, this writes the rest after a short write.
        byte[] rest = Arrays.copyOfRange(bytes, (int) written, bytes.length);
        written += check("pwrite", C.pwrite(fd, rest, rest.length, written));
      }
      check("fsync", C.fsync(fd));
      return 0;
    } catch (Posix.Failed e) {
      return e.errno();
    } finally {
      C.close(fd);
    }
  }

  private void isWhole(int file) throws Exception {
    byte[] seen = Files.readAllBytes(mountPoint.resolve("file" + file));
    assertThat(Arrays.mismatch(seen, content(file)))
        .as("file %d, %d bytes, differs at", file, seen.length)
        .isEqualTo(-1);
  }

  @Test
  @Order(1)
  void oneFullDiskIsAFailedMember() throws Exception {
    Path ballast = cluster.directory().data(TestCluster.storage(3)).resolve("ballast");
    TestCluster.shell("fallocate -l 50M \"$1\"", ballast);
    int victim = cluster.memberOn(3).path("member").asInt();
    int files = 0;
    while (files < FILES_MAX && cluster.mode(victim).equals("RW")) {
      assertThat(write(files)).as("errno of file " + files).isZero();
      files++;
    }
    assertThat(files).as("files until the disk was full").isBetween(3, FILES_MAX - 1);
    for (int more = 0; more < 2; more++) {
      assertThat(write(files)).as("errno while one disk is full").isZero();
      files++;
    }
    for (int i = 0; i < files; i++) {
      isWhole(i);
    }

    System.out.println("one disk was full after " + files + " files");
    for (int i = 0; i < files; i++) {
      Files.delete(mountPoint.resolve("file" + i));
    }
    long ms = cluster.awaitRest();
    System.out.println("in step " + ms + " ms after the files were deleted");
    assertThat(write(1)).isZero();
    Files.delete(ballast);
    provesEqual();
  }

  @Test
  void allDisksFullIsTheWritersENOSPCAndDeletesStillWork() throws Exception {
    script(mountPoint, "fallocate -l 4M reserved; fallocate -l 1G huge 2>&1 | grep 'No space'");
    int files = 0;
    List<Integer> whole = new ArrayList<>();
    while (files - whole.size() < 3 && files < FILES_MAX) {
      int errno = write(files);
      assertThat(errno).as("errno of file " + files).isIn(0, Posix.ENOSPC);
      if (errno == 0) {
        whole.add(files);
      }
      files++;
    }
    System.out.println("whole files: " + whole);
    assertThat(whole).hasSizeBetween(5, FILES_MAX - 3);
    script(mountPoint, "dd if=/dev/urandom of=reserved bs=1M count=4 conv=notrunc,fsync");
    // As on ext4, the blocks that a file has can be written again.
    script(
        mountPoint,
        "f=file%d; dd if=$f of=$f bs=1M conv=notrunc,fsync".formatted(whole.getFirst()));
    for (JsonNode row : cluster.members()) {
      assertThat(row.path("mode").asString()).as("nobody is blamed: " + row).isEqualTo("RW");
    }
    for (int file : whole) {
      isWhole(file);
    }
    // The shell ignores the error of close, so only write can tell it that the volume is full.
    script(
        mountPoint,
        """
        set +x; line=$(printf %0500000d 0); lines=0
        while echo "$line" >>log; do lines=$((lines + 1)); test $lines -lt 100; done
        test "$(wc -l <log)" -ge $lines
        """);
    System.out.println("all disks were full after " + files + " files");
    for (int i = 0; i < files; i++) {
      Files.delete(mountPoint.resolve("file" + i));
    }
    long ms = Await.until("there is space again", () -> write(1) == 0);
    System.out.println("written again " + ms + " ms after the files were deleted");
    provesEqual();
  }
}
