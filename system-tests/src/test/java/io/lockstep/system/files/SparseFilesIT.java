package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.fs.fuse.Posix.C;
import static io.lockstep.fs.fuse.Posix.check;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import jnr.ffi.Pointer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import ru.serce.jnrfuse.struct.Statvfs;
import tools.jackson.databind.JsonNode;

/**
 * Tests what programs see of holes and allocated blocks, on two mounts, both at once and after the
 * post-op.
 */
@Timeout(Await.TEST_SECONDS)
@SharedCluster
@Needs(FUSE)
class SparseFilesIT extends ClusterCase {
  private static final int BLOCK = 4096;
  private static final int SECTORS = BLOCK / 512;
  private static final int MIB = 1 << 20;

  private static Path here;
  private static Path there;

  @BeforeAll
  static void start() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    there = own(mounted("mount-b"));
  }

  private static byte[] random(int count) {
    byte[] bytes = new byte[count];
    new Random(count).nextBytes(bytes);
    return bytes;
  }

  private static long blocks(Path mount, String name) throws Posix.Failed {
    return Posix.stat(mount + "/" + name).blocks();
  }

  private static long seek(int fd, int whence, long from) throws Posix.Failed {
    return check("lseek", C.lseek(fd, from, whence));
  }

  private static void assertNoData(int fd, long from) {
    Posix.Failed failed =
        catchThrowableOfType(Posix.Failed.class, () -> seek(fd, Posix.SEEK_DATA, from));
    assertThat(failed.errno()).isEqualTo(Posix.ENXIO);
  }

  @Test
  void blocksAndHolesAreThoseOfTheDataEverywhere() throws Exception {
    int fd = Posix.open(here + "/image", Posix.O_RDWR | Posix.O_CREAT);
    check("ftruncate", C.ftruncate(fd, 60 * MIB));
    assertThat(Posix.fstat(fd).blocks()).isZero();
    assertNoData(fd, 0);
    Posix.pwrite(fd, random(5000), 17 * MIB);
    assertThat(Posix.fstat(fd).blocks()).as("only buffered").isEqualTo(2 * SECTORS);
    assertThat(seek(fd, Posix.SEEK_DATA, 0)).isEqualTo(17 * MIB);
    assertThat(seek(fd, Posix.SEEK_HOLE, 17 * MIB)).isEqualTo(17 * MIB + 2 * BLOCK);
    assertNoData(fd, 18 * MIB);
    assertThat(seek(fd, Posix.SEEK_HOLE, 59 * MIB)).isEqualTo(59 * MIB);
    int other = Posix.open(there + "/image", Posix.O_RDWR);
    assertThat(seek(other, Posix.SEEK_DATA, 0)).isEqualTo(17 * MIB);
    assertThat(blocks(there, "image")).isEqualTo(2 * SECTORS);
    // The range was written before, under another lease. This mount cannot know that no block is
    // new.
    Posix.pwrite(other, random(100), 17 * MIB);
    Posix.pwrite(other, random(8 * BLOCK), 30 * MIB);
    int punch = Posix.FALLOC_PUNCH_HOLE | Posix.FALLOC_KEEP_SIZE;
    check("fallocate", C.fallocate(other, punch, 30 * MIB, 6 * BLOCK));
    Await.until("blocks settle", () -> blocks(there, "image") == 4 * SECTORS);
    assertThat(blocks(here, "image")).isEqualTo(4 * SECTORS);
    assertThat(seek(fd, Posix.SEEK_DATA, 18 * MIB)).isEqualTo(30 * MIB + 6 * BLOCK);
    check("close", C.close(fd));
    check("close", C.close(other));
    cluster.stop("mount-b");
    there = own(cluster.mount("mount-b", VOLUME));
    assertThat(blocks(there, "image")).isEqualTo(4 * SECTORS);
  }

  /** The kernel does not write back the pages of a mapping before a program asks for SEEK_DATA. */
  @Test
  void whatIsStoredThroughAMappingIsData() throws Exception {
    int fd = Posix.open(here + "/mapped", Posix.O_RDWR | Posix.O_CREAT);
    check("ftruncate", C.ftruncate(fd, MIB));
    int reader = Posix.open(here + "/mapped", Posix.O_RDONLY);
    Pointer memory = Posix.mmap(fd, MIB, Posix.MAP_SHARED);
    for (long at = BLOCK; at < 20 * BLOCK; at += 2 * BLOCK) {
      memory.putByte(at + 7, (byte) 1);
      assertThat(seek(reader, Posix.SEEK_DATA, at - BLOCK)).isEqualTo(at);
    }
    check("munmap", C.munmap(memory, MIB));
    check("close", C.close(reader));
    check("close", C.close(fd));
  }

  /** Some archivers take a file without allocated blocks for one without data. */
  @Test
  void freshFilesAreArchivedWhole() throws Exception {
    for (int round = 0; round < 2; round++) {
      Path directory = Files.createDirectory(here.resolve("round" + round));
      Files.write(directory.resolve("plain"), random(300_000 + round));
      Path elsewhere = there.resolve("round" + round);
      TestCluster.shell(
          "cd \"$1\"; truncate -s 24M image; dd if=plain of=image bs=5000 count=1 seek=4000"
              + " conv=notrunc status=none; mkdir out out/raw out/seek; tar --sparse"
              + " --hole-detection=raw -cf - plain image | tar -C out/raw -xf -; tar --sparse"
              + " --hole-detection=seek -cf - plain image | tar -C out/seek -xf -; cp"
              + " --sparse=always image out/image; cp --sparse=auto plain out/plain; for f in plain"
              + " image; do cmp $f out/$f; cmp $f out/raw/$f; cmp $f \"$2/out/seek/$f\"; done",
          directory,
          elsewhere);
      String du = TestCluster.shell("du -k \"$1\" | cut -f1", elsewhere.resolve("out/seek/image"));
      assertThat(Integer.parseInt(du.trim())).isBetween(5, 100);
    }
  }

  @Test
  void dfTellsAThirdOfTheDiskThatThreeReplicasShare() throws Exception {
    Statvfs mount = Posix.statvfs(here.toString());
    Statvfs disk = Posix.statvfs(cluster.top().toString());
    long bytes = disk.f_frsize.longValue();
    long used = (disk.f_blocks.longValue() - disk.f_bfree.longValue()) * bytes;
    long told = (mount.f_blocks.longValue() - mount.f_bfree.longValue()) * BLOCK;
    // Other programs may use the disk meanwhile.
    assertThat(Math.abs(3 * told - used)).isLessThan(4L << 30);
    long total = disk.f_blocks.longValue() * bytes;
    assertThat(total / 3 - mount.f_blocks.longValue() * BLOCK)
        .isBetween((long) -BLOCK, (long) BLOCK);
    assertThat(mount.f_bavail.longValue()).isLessThanOrEqualTo(mount.f_bfree.longValue());
    // A daemon tells its capacity with the first heartbeat.
    Await.until("cluster status has the capacity of the disk", () -> capacityBytes() == total);
  }

  private static long capacityBytes() throws Exception {
    JsonNode status = cluster.ask("cluster", "status", "--output=json").json();
    return status.path("daemons").path(0).path("capacityBytes").asLong();
  }
}
