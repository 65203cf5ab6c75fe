package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.core.Need.USER_NAMESPACES;
import static io.lockstep.fs.fuse.Posix.C;
import static io.lockstep.fs.fuse.Posix.check;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.Threads;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import jnr.ffi.Pointer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests mounts of one volume in processes of their own. Each mount sees what the others have
 * written, and no appended record is lost. Nothing is closed or synced in between.
 */
@SharedCluster
@Needs(FUSE)
class TwoMountsIT extends ClusterCase {
  private static final int READS = Integer.getInteger("mounts.reads", 25);
  private static final int APPENDS = Integer.getInteger("mounts.appends", 150);
  private static final int FILE_BYTES = 256 * 1024;
  private static final int WRITE_BYTES_MAX = 20_000;

  private static Path here;
  private static Path there;
  private static Path third;

  private final long seed = Long.getLong("seed", 21);
  private final SplittableRandom random = new SplittableRandom(seed);
  private String name;

  @BeforeAll
  static void start() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    there = own(mounted("mount-b"));
    third = own(mounted("mount-c"));
  }

  @BeforeEach
  void name(TestInfo test) {
    name = test.getTestMethod().orElseThrow().getName();
    System.out.println(name + " with seed " + seed);
  }

  private String on(Path mount) {
    return mount + "/" + name;
  }

  /** A way to look at a file on the other mount. */
  private interface Look {
    byte[] at(int offset, int length) throws Exception;
  }

  /**
   * Writes on one mount and looks on the other at once. The file must have everything that was
   * written so far.
   */
  private void neverStale(int writer, Look before, Look after) throws Exception {
    byte[] expected = new byte[FILE_BYTES];
    Posix.pwrite(writer, expected, 0);
    long longestNs = 0;
    int stale = 0;
    for (int i = 0; i < READS; i++) {
      byte[] bytes = new byte[1 + random.nextInt(WRITE_BYTES_MAX)];
      random.nextBytes(bytes);
      int offset = random.nextInt(FILE_BYTES - bytes.length);
      before.at(offset, bytes.length);
      long startNs = System.nanoTime();
      Posix.pwrite(writer, bytes, offset);
      System.arraycopy(bytes, 0, expected, offset, bytes.length);
      int from = Math.max(0, offset - random.nextInt(5_000));
      int to = Math.min(FILE_BYTES, offset + bytes.length + random.nextInt(5_000));
      byte[] seen = after.at(from, to - from);
      longestNs = Math.max(longestNs, System.nanoTime() - startNs);
      stale += Arrays.equals(seen, Arrays.copyOfRange(expected, from, to)) ? 0 : 1;
    }
    System.out.printf(
        "%s: %d stale of %d, longest write and read %d ms%n",
        name, stale, READS, TimeUnit.NANOSECONDS.toMillis(longestNs));
    assertThat(stale).isZero();
  }

  @Test
  void readAfterWriteOnAnotherMountSeesIt() throws Exception {
    int a = Posix.open(on(here), Posix.O_RDWR | Posix.O_CREAT);
    int b = Posix.open(on(there), Posix.O_RDONLY);
    neverStale(a, (at, length) -> new byte[0], (at, length) -> Posix.pread(b, length, at));
    check("close", C.close(a));
    check("close", C.close(b));
  }

  @Test
  void pagesThatBothKernelsKeepAreNeverStale() throws Exception {
    int a = Posix.open(on(here), Posix.O_RDWR | Posix.O_CREAT);
    int b = Posix.open(on(there), Posix.O_RDONLY);
    neverStale(
        a,
        (at, length) -> {
          byte[] same = Posix.pread(a, FILE_BYTES, 0);
          assertThat(Posix.pread(b, FILE_BYTES, 0)).isEqualTo(same);
          return same;
        },
        (at, length) -> Posix.pread(b, length, at));
    check("close", C.close(a));
    check("close", C.close(b));
  }

  @Test
  void mappedPagesAreNeverStale() throws Exception {
    int a = Posix.open(on(here), Posix.O_RDWR | Posix.O_CREAT);
    Posix.pwrite(a, new byte[FILE_BYTES], 0);
    int b = Posix.open(on(there), Posix.O_RDWR);
    Pointer mapped = Posix.mmap(b, FILE_BYTES, Posix.MAP_SHARED);
    Look look =
        (at, length) -> {
          byte[] bytes = new byte[length];
          mapped.get(at, bytes, 0, length);
          return bytes;
        };
    neverStale(a, look, look);
    check("munmap", C.munmap(mapped, FILE_BYTES));
    check("close", C.close(a));
    check("close", C.close(b));
  }

  @Test
  void threeMountsInTurnAlwaysSeeTheLastWrite() throws Exception {
    int[] fds = new int[3];
    Path[] mounts = {here, there, third};
    for (int i = 0; i < 3; i++) {
      fds[i] = Posix.open(on(mounts[i]), Posix.O_RDWR | Posix.O_CREAT);
    }
    int stale = 0;
    long size = 0;
    for (int i = 0; i < READS; i++) {
      byte[] bytes = new byte[1 + random.nextInt(3_000)];
      random.nextBytes(bytes);
      long offset = random.nextInt(FILE_BYTES - bytes.length);
      int writer = random.nextInt(3);
      Posix.pwrite(fds[writer], bytes, offset);
      size = Math.max(size, offset + bytes.length);
      for (int reader = 0; reader < 3; reader++) {
        boolean fresh =
            Posix.stat(on(mounts[reader])).size() == size
                && Arrays.equals(Posix.pread(fds[reader], bytes.length, offset), bytes);
        stale += fresh ? 0 : 1;
      }
    }
    System.out.println(name + ": " + stale + " stale of " + 3 * READS);
    assertThat(stale).isZero();
    for (int fd : fds) {
      check("close", C.close(fd));
    }
  }

  /**
   * The second kernel has the bytes of the first mount in its last page, behind the size that it
   * knows. Newer kernels fill that part with zeros when the file becomes longer.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void bytesOfAnotherMountAreNoHoleWhenTheFileGrowsHere(boolean byFallocate) throws Exception {
    byte[] text = {1, 2, 3, 4};
    int b = Posix.open(on(there) + byFallocate, Posix.O_RDWR | Posix.O_CREAT);
    int a = Posix.open(on(here) + byFallocate, Posix.O_RDWR);
    Posix.pwrite(b, new byte[100], 0);
    Posix.pwrite(a, text, 512);
    Posix.pread(b, 50, 0);
    if (byFallocate) {
      Posix.check("fallocate", Posix.C.fallocate(b, 0, 0, 3000));
    } else {
      Posix.pwrite(b, text, 2048);
    }
    byte[] found = Posix.pread(b, text.length, 512);
    Posix.check("close", Posix.C.close(a));
    Posix.check("close", Posix.C.close(b));
    assertThat(found).isEqualTo(text);
  }

  @Test
  void appendsOfTwoMountsAreAllThere() throws Exception {
    Path[] mounts = {here, there};
    int tail = Posix.open(on(third), Posix.O_RDONLY | Posix.O_CREAT);
    long startNs = System.nanoTime();
    AtomicInteger writing = new AtomicInteger(mounts.length);
    Threads threads = new Threads();
    for (int i = 0; i < mounts.length; i++) {
      int writer = i;
      int fd = Posix.open(on(mounts[i]), Posix.O_WRONLY | Posix.O_APPEND);
      threads.start(
          "appender-" + i,
          () -> {
            for (int n = 0; n < APPENDS; n++) {
              Posix.append(fd, AppendLog.record(writer, n));
            }
            writing.decrementAndGet();
            check("close", C.close(fd));
          });
    }
    int looks = 0;
    int growing = 0;
    long before = 0;
    while (writing.get() > 0 && !threads.hasFailed()) {
      byte[] soFar = all(tail);
      assertThat(AppendLog.prefixFlaws(soFar)).as("while they append").isEmpty();
      growing += soFar.length > before ? 1 : 0;
      before = soFar.length;
      looks++;
    }
    threads.join(Duration.ofMinutes(5));
    long tookMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs);
    byte[] log = all(tail);
    System.out.printf(
        "%s: 2 x %d appends, %d bytes, in %d ms; %d looks from a third mount, %d saw it grow%n",
        name, APPENDS, log.length, tookMs, looks, growing);
    assertThat(AppendLog.flaws(log, mounts.length, APPENDS)).isEmpty();
    assertThat(growing).as("looks while they appended").isPositive();
    check("close", C.close(tail));
    provesEqual();
    assertThat(Files.readAllBytes(here.resolve(name))).isEqualTo(log);
  }

  @Test
  void sendfileGoesOnToWhatAnotherMountHasAppended() throws Exception {
    Files.write(Path.of(on(there)), new byte[4096]);
    int from = Posix.open(on(here), Posix.O_RDONLY);
    int to = Posix.open("/dev/null", Posix.O_WRONLY);
    Files.write(Path.of(on(there)), new byte[9000], StandardOpenOption.APPEND);
    assertThat(C.sendfile(to, from, null, FILE_BYTES)).isEqualTo(4096 + 9000);
    check("close", C.close(from));
    check("close", C.close(to));
  }

  /** The descriptor gets O_APPEND by fcntl(2), after its open. */
  @Test
  void appendsThroughTheKernelsPagesHoldUpNoRecall() throws Exception {
    List<String> before = lateDrops();
    TestCluster.shell(
        """
        for file in "$@"; do
          { python3 -c 'import fcntl, os; fcntl.fcntl(1, fcntl.F_SETFL, os.O_APPEND)'
            for i in $(seq 100); do echo 1234567; sleep 0.005; done; } 1<>"$file" &
        done
        wait
        """,
        on(here),
        on(there));
    assertThat(Files.readString(Path.of(on(third)))).isEqualTo("1234567\n".repeat(200));
    assertThat(lateDrops()).isEqualTo(before);
  }

  private static List<String> lateDrops() throws Exception {
    List<String> counts =
        cluster
            .ask("lock", "dump", "--output=json")
            .json()
            .path("mounts")
            .valueStream()
            .filter(mount -> mount.path("mountPoint").asString().matches(".*/mount(-[bc])?-point"))
            .flatMap(mount -> mount.findValuesAsString("late_drops").stream())
            .toList();
    assertThat(counts).hasSize(3);
    return counts;
  }

  @Test
  @Needs(ROOT)
  void writeRemovesTheSetuidThatAnyMountHasSet() throws Exception {
    String modes =
        TestCluster.shell(
            """
            exec 3>"$1"
            write() { setpriv --reuid=1234 printf x >&3; }
            for file in "$2" "$1"; do write; write; chmod 4666 "$file"; write; stat -c %a "$2"; done
            """,
            on(here), on(there));
    assertThat(modes.lines()).containsExactly("666", "666");
  }

  /** The second chown goes through a descriptor whose kernel still knows the old owner. */
  @Test
  @Needs({ROOT, USER_NAMESPACES})
  void rootOfAUserNamespaceRulesOnlyOverItsOwnUsers() throws Exception {
    String owners =
        TestCluster.shell(
            """
            exec 3>"$1"
            unshare --user sleep 1000 >&- 2>&- & namespace=$!
            trap 'kill $namespace' EXIT
            until [ "$(readlink /proc/$!/ns/user)" != "$(readlink /proc/$$/ns/user)" ]; do sleep 0.01; done
            for map in uid_map gid_map; do echo 0 5000 100 >/proc/$!/$map; done
            give() { nsenter --user --target $namespace perl -e "chown $1, $1, *STDOUT" >&3; }
            chown 5001:5001 "$1"; give 7; stat -c %u "$2"
            chown 5100:5100 "$2"; give 8; stat -c %u "$2"
            """,
            on(here), on(there));
    assertThat(owners.lines()).containsExactly("5007", "5100");
  }

  private static byte[] all(int fd) throws Posix.Failed {
    byte[] all = new byte[0];
    while (true) {
      byte[] more = Posix.pread(fd, 1 << 20, all.length);
      if (more.length == 0) {
        return all;
      }
      byte[] longer = Arrays.copyOf(all, all.length + more.length);
      System.arraycopy(more, 0, longer, all.length, more.length);
      all = longer;
    }
  }
}
