package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.IO_URING;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Limits;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.LiveTree;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.Threads;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** Tests files with segments of 1 MiB (P26) through two real mounts. */
@SharedCluster
@Tag("long")
@Needs(FUSE)
public class SegmentsIT extends ClusterCase {
  private static final int STEPS = Integer.getInteger("segments.steps", 80);
  private static final long SEED = Long.getLong("chance", 1);
  private static final int MIB = 1 << 20;

  private static Path here;
  private static Path there;

  @BeforeAll
  static void start() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    there = own(mounted("mount-b"));
    setSegmentSize("1MiB", true);
  }

  @AfterAll
  static void end() throws Exception {
    provesEqual();
    setSegmentSize("4GiB", false);
    TestCluster.removeTree(here);
  }

  /** Waits until both mounts have heard of it. */
  private static void setSegmentSize(String size, boolean small) throws Exception {
    assertThat(cluster.ask("volume", "set", VOLUME, "--segment-size", size).exitCode()).isZero();
    for (Path mount : List.of(here, there)) {
      Await.until("the mount knows the size", () -> splits(cluster, mount) == small);
    }
  }

  /** Whether the object of a new file ends before its second MiB. */
  public static boolean splits(TestCluster of, Path directory) throws Exception {
    Path probe = directory.resolve("probe-" + UUID.randomUUID());
    Files.write(probe, new byte[MIB + 7777], StandardOpenOption.CREATE, StandardOpenOption.SYNC);
    long size = Files.size(probe);
    boolean whole = false;
    for (File daemon : of.top().toFile().listFiles((top, name) -> name.startsWith("storage-"))) {
      Path replicas = daemon.toPath().resolve("replicas");
      whole |=
          Files.isDirectory(replicas)
              && LiveTree.files(replicas).stream().anyMatch(file -> file.size() == size);
    }
    Files.write(probe, new byte[0]);
    Files.delete(probe);
    return !whole;
  }

  @Test
  void fsx() throws Exception {
    Fsx fsx = new Fsx(List.of(here.toString(), there.toString()), SEED, true, new FsxCalls(), 12);
    try {
      fsx.run(STEPS);
    } catch (Fsx.Differs | Posix.Failed e) {
      throw new AssertionError(
          e.getMessage() + " (-Dchance=" + SEED + "), after\n" + fsx.trace(), e);
    }
  }

  /** In the gate, FsxIT shows this without segments. */
  @Test
  @Tag("soak")
  @Needs(IO_URING)
  void everyWayToMoveBytesWorksAsOnALocalFile() throws Exception {
    TestCluster.shell(
        "\"$@\" >\"$2.steps\" || { tail -n 30 \"$2.steps\" >&2; false; }",
        FsxIT.compile("move-bytes"),
        cluster.top().resolve("moved-segments"),
        here.resolve("moved"),
        there.resolve("moved"),
        SEED,
        Math.min(STEPS, 2000));
  }

  @Test
  void lockListNamesTheFileOfASegment() throws Exception {
    Path file = here.resolve("listed");
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      List<Long> inodes = new ArrayList<>();
      Await.until(
          "the segment has a lease",
          () -> {
            channel.write(ByteBuffer.allocate(1), 2L * MIB);
            for (JsonNode row :
                cluster.ask("lock", "list", "--output=json").json().path("leases")) {
              if (row.path("file").asString().endsWith("listed (its part from byte 2097152 on)")) {
                inodes.add(row.path("inode").asLong());
              }
            }
            return !inodes.isEmpty();
          });
      assertThat(inodes).containsOnly((Long) Files.getAttribute(file, "unix:ino"));
    }
  }

  @Test
  void appendsOfTwoMountsAreWholeAcrossBoundaries() throws Exception {
    int batch = 500;
    int appends = Math.min(STEPS, 1000);
    Threads threads = new Threads();
    for (Path mount : List.of(here, there)) {
      int writer = mount.equals(here) ? 0 : 1;
      int fd =
          Posix.open(
              mount.resolve("log").toString(), Posix.O_WRONLY | Posix.O_APPEND | Posix.O_CREAT);
      threads.start(
          "appender-" + writer,
          () -> {
            for (int n = 0; n < appends; n++) {
              ByteArrayOutputStream records = new ByteArrayOutputStream();
              IntStream.range(n * batch, (n + 1) * batch)
                  .forEach(number -> records.writeBytes(AppendLog.record(writer, number)));
              Posix.append(fd, records.toByteArray());
            }
            Posix.check("close", Posix.C.close(fd));
          });
    }
    threads.join(Duration.ofMinutes(5));

    byte[] log = Files.readAllBytes(there.resolve("log"));
    assertThat(log.length).isGreaterThan(3 * MIB);
    assertThat(AppendLog.flaws(log, 2, appends * batch)).isEmpty();
  }

  @Test
  void lockedRecordAcrossABoundaryCountsForBothMounts() throws Exception {
    TestCluster.shell(
        """
        count='
        import fcntl, os, sys
        fd, at = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT), 2**21 - 1
        for _ in range(20):
            fcntl.lockf(fd, fcntl.LOCK_EX, 2, at)
            os.pwrite(fd, bytes(n + 1 for n in os.pread(fd, 2, at) or bytes(2)), at)
            fcntl.lockf(fd, fcntl.LOCK_UN, 2, at)
        '
        python3 -c "$count" "$1" &
        python3 -c "$count" "$2" && wait $!
        """,
        here.resolve("counted"),
        there.resolve("counted"));

    assertThat(Files.readAllBytes(here.resolve("counted"))).endsWith(40, 40);
  }

  @Test
  void largestImageIsUsedToItsEndAndEmptied() throws Exception {
    TestCluster.shell(
        """
        python3 - "$@" <<'END'
        import errno, os, sys
        here, there = (os.open(path, os.O_RDWR | os.O_CREAT) for path in sys.argv[1:])
        end = 64 << 40
        os.ftruncate(here, end)
        for at in 10 << 40, end - 1:
            os.pwrite(here, b'z', at)
            assert os.pread(there, 2, at - 1) == bytes(1) + b'z'
        try:
            sys.exit(f'wrote {os.pwrite(here, bytes(1), end)} beyond the end')
        except OSError as e:
            assert e.errno == errno.EFBIG
        os.ftruncate(here, 0)
        assert os.fstat(here).st_blocks == os.fstat(there).st_blocks == 0
        os.ftruncate(there, end)
        assert os.pread(here, 2, end - 1) == bytes(1)
        END
        """,
        here.resolve("image"),
        there.resolve("image"));
  }

  @Test
  void fileGoesOnBehindTheLongestFirstPiece() throws Exception {
    long end = Limits.FILE_BYTES_MAX;
    try (RandomAccessFile huge = new RandomAccessFile(here.resolve("huge").toFile(), "rw");
        RandomAccessFile small = new RandomAccessFile(here.resolve("small").toFile(), "rw")) {
      try {
        setSegmentSize("8TiB", false);
        small.setLength(end - 1);
        writeAndCheck(huge, "huge", end - 1);
        writeAndCheck(huge, "huge", 2 * end - 1);
      } finally {
        setSegmentSize("1MiB", true);
        huge.setLength(0);
      }
      writeAndCheck(small, "small", end - 1);
      small.setLength(0);
    }
  }

  private static void writeAndCheck(RandomAccessFile file, String name, long offset)
      throws Exception {
    String text = "0123456789".repeat(1000);
    file.seek(offset);
    file.writeBytes(text);
    try (RandomAccessFile other = new RandomAccessFile(there.resolve(name).toFile(), "r")) {
      byte[] bytes = new byte[text.length()];
      other.seek(offset);
      other.readFully(bytes);
      assertThat(bytes).asString().isEqualTo(text);
    }
  }

  @Test
  void sizeOutOfRangeIsMisuse() {
    TestCluster.Said said = cluster.ask("volume", "create", "tiny", "--segment-size", "64KiB");
    assertThat(said.exitCode()).isEqualTo(2);
    assertThat(said.err()).contains("--segment-size", "64KiB", "1MiB");
  }
}
