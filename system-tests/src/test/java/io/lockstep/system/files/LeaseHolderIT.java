package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.fs.fuse.Posix.C;
import static io.lockstep.fs.fuse.Posix.check;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.LiveTree;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.system.rig.Threads;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import tools.jackson.databind.JsonNode;

/**
 * Tests what happens to the exclusive lease of a file when its holder is busy, stopped or dead.
 * Other mounts wait no longer than the lease lives, and late writes of the holder reach no replica.
 */
@SharedCluster
@Order(SharedCluster.EARLY + 4) // It searches all files of the daemons.
@Needs(FUSE)
class LeaseHolderIT extends ClusterCase {
  private static final String HOLDER = "mount-holder";
  private static final String RIVAL = "mount-rival";
  private static final String THIRD = "mount-third";

  /** The mount releases a lease that has not been used for a second. */
  private static final String IDLE = "lease-idle=1";

  /** No lease is left 2 s after the last use. */
  private static final long IDLE_MS = 2_000;

  private static final int SECONDS = Integer.getInteger("mounts.seconds", 1);
  private static final int GROWING_FILES = Integer.getInteger("mounts.files", 1);
  private static final int THREADS = 8;
  private static final int TRIES = 10;

  /** The write of a third mount is done within 1 s. */
  private static final long FREE_MS = 1_000;

  private static final long LEASE_LIFE_MS = 10_000;

  private static final int READERS = 12;
  private static final int END_MAX = 200_000;

  /** No call of a writer takes longer than 3 s. */
  private static final long WRITER_MS = 3_000;

  private static final FileTime LONG_AGO = FileTime.from(1_000_000_000, TimeUnit.SECONDS);

  private static Path here;
  private static Path there;
  private static Path third;

  private static final ExecutorService waits = Executors.newCachedThreadPool();

  private final long seed = Long.getLong("seed", 22);
  private String name;

  /** When the holder was stopped or killed. */
  private long lostNs;

  @BeforeAll
  static void start() throws Exception {
    here = cluster.beginMount(HOLDER, VOLUME, IDLE);
    there = cluster.beginMount(RIVAL, VOLUME, IDLE);
    third = cluster.mount(THIRD, VOLUME, IDLE);
    cluster.ready(HOLDER);
    cluster.ready(RIVAL);
    here = own(here);
    there = own(there);
    third = own(third);
  }

  @AfterAll
  static void end() throws Exception {
    waits.shutdownNow();
    cluster.stop(HOLDER);
    cluster.stop(RIVAL);
    cluster.stop(THIRD);
  }

  @BeforeEach
  void name(TestInfo test) {
    name = test.getTestMethod().orElseThrow().getName();
  }

  private String on(Path mount) {
    return mount + "/" + name;
  }

  /** Returns how long the work took, in ms. */
  private static long timed(Threads.Work work) throws Exception {
    long startNs = System.nanoTime();
    work.run();
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs);
  }

  /** Returns when the work ended, in ms after the loss. A slow test cannot shorten this time. */
  private long afterLoss(Threads.Work work) throws Exception {
    work.run();
    return msSinceLoss();
  }

  private long msSinceLoss() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - lostNs);
  }

  // ---- busy

  @Test
  void nobodyIsHeldUpAfterManyWritersOfTwoMounts() throws Exception {
    System.out.println(name + " with seed " + seed);
    check("close", C.close(Posix.open(on(here), Posix.O_RDWR | Posix.O_CREAT)));
    long untilNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(SECONDS);
    AtomicInteger writes = new AtomicInteger();
    Threads threads = new Threads();
    for (int i = 0; i < 2 * THREADS; i++) {
      Path mount = i % 2 == 0 ? here : there;
      SplittableRandom random = new SplittableRandom(seed + i);
      threads.start("writer-" + i, () -> writeUntil(untilNs, mount, random, writes));
    }
    threads.join(Await.DEADLINE.plusSeconds(SECONDS));
    int fd = Posix.open(on(third), Posix.O_RDWR);
    byte[] last = "the third mount's".getBytes(US_ASCII);
    long ms = timed(() -> Posix.pwrite(fd, last, 0));
    System.out.printf("%s: %d writes of 2 x %d threads%n", name, writes.get(), THREADS);
    assertThat(writes.get()).isGreaterThan(2 * THREADS);
    Promises.within("a write on a third mount", FREE_MS, ms);
    provesNoStaleLease();
    check("close", C.close(fd));
    int reader = Posix.open(on(here), Posix.O_RDONLY);
    assertThat(Posix.pread(reader, last.length, 0)).isEqualTo(last);
    check("close", C.close(reader));
    provesEqual();
  }

  /**
   * Two bugs are tested here. A page that was being read while its lease was recalled kept that
   * lease for a second, and the pages of other files for good. And bytes behind the end of file
   * that a kernel knew were not found while another thread of its mount made the file longer.
   */
  @Test
  @Tag("long")
  void twoMountsThatReadAndWriteSeeEachOthersBytes() throws Exception {
    Path directory = Files.createDirectory(Path.of(on(here)));
    String both = directory + "," + on(there);
    // The file grows in each round, because the kernels may know different ends of it.
    for (int i = 0; i < GROWING_FILES; i++) {
      stress(both);
    }
    // On a busy machine, a short run may end before each mount has read.
    Await.until(
        "two mounts have read, and lost their lease",
        () -> {
          if (recalledReaders() < 2) {
            stress(both);
          }
          return recalledReaders() >= 2;
        });
    for (JsonNode mount : ownMounts()) {
      JsonNode counters = mount.path("counters");
      System.out.println(name + ": " + counters);
      assertThat(counters.path("late_drops").asInt(-1)).isZero();
    }
  }

  private static void stress(String directories) throws Exception {
    int seconds = Math.max(1, SECONDS / GROWING_FILES);
    Said said =
        TestCluster.run(
            Map.of(),
            List.of("stress", directories, "--threads=" + THREADS, "--seconds=" + seconds));
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
  }

  private static long recalledReaders() throws Exception {
    return ownMounts().stream()
        .map(mount -> mount.path("counters"))
        .filter(
            counters -> counters.path("reads").asInt() > 0 && counters.path("recalls").asInt() > 0)
        .count();
  }

  /**
   * Reads across the end of a file once delayed the writer by half of a lease's life, and left old
   * bytes in the kernel. Every byte says in which round it was written.
   */
  @Test
  void mountThatReadsAcrossAMovingEndHoldsNoWriterUp() throws Exception {
    int lateBefore = lateDrops();
    int fd = Posix.open(on(here), Posix.O_RDWR | Posix.O_CREAT);
    long untilNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(SECONDS);
    AtomicInteger written = new AtomicInteger();
    AtomicInteger reads = new AtomicInteger();
    Threads threads = new Threads();
    for (int i = 0; i < READERS; i++) {
      SplittableRandom random = new SplittableRandom(seed + i);
      threads.start("reader-" + i, () -> readUntil(untilNs, random, written, reads));
    }
    SplittableRandom random = new SplittableRandom(seed - 1);
    long longestMs = 0;
    for (int round = 1;
        round <= 2 || (round <= Byte.MAX_VALUE && System.nanoTime() - untilNs < 0);
        round++) {
      byte[] bytes = new byte[1 + random.nextInt(END_MAX)];
      Arrays.fill(bytes, (byte) round);
      int cut = random.nextInt(bytes.length);
      longestMs = Math.max(longestMs, timed(() -> check("ftruncate", C.ftruncate(fd, cut))));
      longestMs = Math.max(longestMs, timed(() -> Posix.pwrite(fd, bytes, 0)));
      written.set(round);
    }
    threads.join(Await.DEADLINE.plusSeconds(SECONDS));
    check("close", C.close(fd));
    System.out.printf("%s: %d rounds, %d reads%n", name, written.get(), reads.get());
    assertThat(written.get()).isGreaterThan(1);
    assertThat(reads.get()).isGreaterThan(READERS);
    Promises.within("the longest call of the writer", WRITER_MS, longestMs);
    assertThat(lateDrops()).isEqualTo(lateBefore);
  }

  private static int lateDrops() throws Exception {
    int count = 0;
    for (JsonNode mount : ownMounts()) {
      count += mount.path("counters").path("late_drops").asInt();
    }
    return count;
  }

  /**
   * Reads in a loop, and fails on a byte that is older than the last round that had ended before
   * the read.
   */
  private void readUntil(
      long untilNs, SplittableRandom random, AtomicInteger written, AtomicInteger reads)
      throws Exception {
    int fd = Posix.open(on(there), Posix.O_RDONLY);
    for (int n = 0; n < 2 || System.nanoTime() - untilNs < 0; n++) {
      int least = written.get();
      int oldest = Byte.MAX_VALUE;
      for (byte round : Posix.pread(fd, END_MAX, random.nextInt(END_MAX))) {
        // Zero: the end of file is moving at this moment.
        oldest = round == 0 ? oldest : Math.min(oldest, round);
      }
      assertThat(oldest).as("the round that wrote the oldest byte").isGreaterThanOrEqualTo(least);
      reads.incrementAndGet();
    }
    check("close", C.close(fd));
  }

  /**
   * Checks that the holder of each lease that lockd lists knows it, and uses it or is about to
   * release it.
   */
  private static void provesNoStaleLease() throws Exception {
    Set<String> listed = leases();
    Set<String> held = new HashSet<>();
    for (JsonNode mount : ownMounts()) {
      assertThat(mount.path("problem").asString()).as(mount.toString()).isEmpty();
      for (JsonNode lock : mount.path("locks")) {
        boolean owned = !lock.path("owners").isEmpty();
        boolean idle =
            lock.path("held").asString().isEmpty() || lock.path("held").asString().equals("-");
        assertThat(
                idle || owned || lock.path("timer").asBoolean() || lock.path("release").asBoolean())
            .as("held without owners, timer or release: " + lock)
            .isTrue();
        held.add(mount.path("session").asString() + "/" + lock.path("lease").asString());
      }
    }
    listed.removeAll(held);
    // Leases that were released in between are no longer listed by lockd either.
    listed.retainAll(leases());
    assertThat(listed).as("leases that their holders do not know").isEmpty();
    long ms = Await.until("no idle lease is left", () -> leases().isEmpty());
    Promises.within("no idle lease is left", IDLE_MS, ms);
  }

  /** False for a row about a mount that other classes share. It keeps its leases for longer. */
  private static boolean isOwn(JsonNode row) {
    return !row.toString().matches(".*/mount(-b)?-point.*");
  }

  private static List<JsonNode> ownMounts() throws Exception {
    return json("lock", "dump").path("mounts").valueStream().filter(LeaseHolderIT::isOwn).toList();
  }

  private static Set<String> leases() throws Exception {
    Set<String> leases = new HashSet<>();
    for (JsonNode row : json("lock", "list").path("leases")) {
      if (isOwn(row) && row.path("mode").asString().equals("EXCLUSIVE")) {
        leases.add(row.path("session").asString() + "/" + row.path("lease").asString());
      }
    }
    return leases;
  }

  private static JsonNode json(String... words) throws Exception {
    List<String> all = new ArrayList<>(List.of(words));
    all.add("--output=json");
    Said said = cluster.ask(all.toArray(String[]::new));
    assertThat(said.exitCode()).as(said.err()).isZero();
    return said.json();
  }

  /** Writes one file through a few descriptors, which it opens and closes at random. */
  private void writeUntil(long untilNs, Path mount, SplittableRandom random, AtomicInteger writes)
      throws Exception {
    int[] fds = new int[3];
    Arrays.fill(fds, -1);
    while (writes.get() <= 2 * THREADS || System.nanoTime() - untilNs < 0) {
      int i = random.nextInt(fds.length);
      if (fds[i] < 0) {
        fds[i] = Posix.open(on(mount), Posix.O_RDWR);
      } else if (random.nextInt(4) == 0) {
        check("close", C.close(fds[i]));
        fds[i] = -1;
      } else if (random.nextInt(20) == 0) {
        check("fsync", C.fsync(fds[i]));
      } else {
        byte[] bytes = new byte[1 + random.nextInt(5_000)];
        random.nextBytes(bytes);
        Posix.pwrite(fds[i], bytes, random.nextInt(200_000));
        writes.incrementAndGet();
      }
    }
    for (int fd : fds) {
      if (fd >= 0) {
        check("close", C.close(fd));
      }
    }
  }

  // ---- stopped

  @Test
  @Tag("long")
  void stoppedHolderDelaysOthersByItsLeaseAndWritesNothingLate() throws Exception {
    int first = Posix.open(on(here), Posix.O_RDWR | Posix.O_CREAT);
    int second = Posix.open(on(here), Posix.O_RDWR);
    byte[] base = marked("base");
    Posix.pwrite(first, base, 0);
    check("fsync", C.fsync(first));
    leaseDirectory();
    byte[] late = writesAndStops(first);

    Future<Long> changed = waits.submit(() -> afterLoss(() -> Files.createFile(newIn(there))));
    int fd = Posix.open(on(there), Posix.O_RDWR);
    byte[] seen = Posix.pread(fd, base.length, 0);
    long ms = msSinceLoss();
    assertThat(seen).as("what was synced before").isEqualTo(base);
    byte[] other = marked("other");
    Posix.pwrite(fd, other, 4096);
    check("fsync", C.fsync(fd));
    waited("writer", ms);
    waited("creator of a file in its directory", Await.result(changed));

    cluster.resume(HOLDER);
    Await.until("the mount that woke up sees the new name", () -> seesNewName());
    long toldMs = timed(() -> toldOnce(first));
    toldOnce(second);
    System.out.println(name + ": awake, it was told after " + toldMs + " ms");
    byte[] after = marked("after");
    Await.until("the mount that woke up works again", () -> writes(first, after));
    check("close", C.close(first));
    check("close", C.close(second));
    assertThat(Posix.pread(fd, base.length, 0)).isEqualTo(base);
    assertThat(Posix.pread(fd, other.length, 4096)).isEqualTo(other);
    assertThat(Posix.pread(fd, after.length, 8192)).isEqualTo(after);
    check("close", C.close(fd));
    provesEqual();
    assertThat(holds(late)).as("the late write is on a replica").isFalse();
    assertThat(holds(other)).as("the search finds what is there").isTrue();
  }

  /** Makes the holder keep the names of the test's directory. It keeps none in its first second. */
  private void leaseDirectory() throws IOException {
    Files.createDirectory(newIn(here).getParent());
    Await.until(
        "the directory is leased",
        () ->
            Files.notExists(newIn(here))
                && json("lock", "list")
                    .path("directories")
                    .findValuesAsString("path")
                    .contains("/LeaseHolderIT/" + name + "-names"));
  }

  /** The path of a file that another mount creates in the directory of {@link #leaseDirectory}. */
  private Path newIn(Path mount) {
    return mount.resolve(name + "-names").resolve("new");
  }

  /** Fails if the mount that woke up answers from a lease that is over. */
  private boolean seesNewName() throws IOException {
    try {
      Files.readAttributes(newIn(here), BasicFileAttributes.class);
      return true;
    } catch (NoSuchFileException e) {
      throw new AssertionError("an answer from a lease that is over", e);
    } catch (FileSystemException e) {
      return false;
    }
  }

  /** Locks a file, and waits for the lock if need be. */
  private FileChannel lock(Path mount) throws IOException {
    FileChannel file =
        FileChannel.open(
            mount.resolve(name + "-locked"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    assertThat(file.lock()).isNotNull();
    return file;
  }

  /** Those who want what a lost mount has leased wait for the life of its leases. */
  private void waited(String who, long ms) {
    assertThat(ms).as(who).isGreaterThan(1_000);
    Promises.within("the wait of the " + who, LEASE_LIFE_MS, ms);
  }

  /**
   * Stops the mount while it has a write that has reached no member. Returns the bytes of that
   * write.
   */
  private byte[] writesAndStops(int fd) throws Exception {
    for (int i = 0; i < TRIES; i++) {
      byte[] late = marked("late" + i);
      Posix.pwrite(fd, late, 0);
      lostNs = System.nanoTime();
      cluster.freeze(HOLDER);
      if (!holds(late)) {
        return late;
      }
      // The mount has sent the bytes already, so this tries again with others.
      cluster.resume(HOLDER);
      Posix.pwrite(fd, marked("base"), 0);
      check("fsync", C.fsync(fd));
    }
    throw new AssertionError("INCONCLUSIVE: no write was still waiting when the mount stopped");
  }

  private static boolean writes(int fd, byte[] bytes) {
    try {
      Posix.pwrite(fd, bytes, 8192);
      check("fsync", C.fsync(fd));
      return true;
    } catch (Posix.Failed e) {
      return false;
    }
  }

  /** Checks that the descriptor reports EIO at its next fsync, and only once. */
  private static void toldOnce(int fd) throws Exception {
    Await.until(
        "the descriptor says EIO",
        () -> {
          try {
            check("fsync", C.fsync(fd));
            return false;
          } catch (Posix.Failed e) {
            assertThat(e.errno()).isEqualTo(Posix.EIO);
            return true;
          }
        });
    check("fsync again", C.fsync(fd));
  }

  /** Returns 512 bytes that occur nowhere else. */
  private byte[] marked(String word) {
    return (name + "-" + word + "-").repeat(20).substring(0, 512).getBytes(US_ASCII);
  }

  /** Returns whether any file of any storage daemon contains these bytes. */
  private static boolean holds(byte[] bytes) throws IOException {
    String wanted = new String(bytes, US_ASCII);
    for (int i = 1; i <= 3; i++) {
      for (LiveTree.Found file : LiveTree.files(cluster.directory().data(TestCluster.storage(i)))) {
        if (new String(file.bytes(), US_ASCII).contains(wanted)) {
          return true;
        }
      }
    }
    return false;
  }

  // ---- dead

  @Test
  @Tag("long")
  void deadHolderDelaysOthersByItsLeaseAndLeavesNoMark() throws Exception {
    int fd = Posix.open(on(here), Posix.O_RDWR | Posix.O_CREAT);
    byte[] base = marked("base");
    Posix.pwrite(fd, base, 0);
    check("fsync", C.fsync(fd));
    Posix.pwrite(fd, marked("flushed"), 4096);
    int other = Posix.open(on(there), Posix.O_RDWR);
    FileChannel lock = lock(here);
    leaseDirectory();
    // The holder writes under its exclusive lease again, which leaves a mark on the members.
    Posix.pwrite(fd, marked("again"), 8192);
    unpack(here.resolve(name + "-unpacked"));
    lostNs = System.nanoTime();
    cluster.kill(HOLDER);
    assertThatThrownBy(lock::close).isInstanceOf(IOException.class);
    C.close(fd);
    Future<Long> locked = waits.submit(() -> afterLoss(() -> lock(there).close()));
    Future<Long> changed = waits.submit(() -> afterLoss(() -> Files.createFile(newIn(there))));
    waited("writer", afterLoss(() -> Posix.pwrite(other, marked("other"), 4096)));
    waited("next holder of its file lock", Await.result(locked));
    waited("creator of a file in its directory", Await.result(changed));
    assertThat(Posix.pread(other, base.length, 0)).isEqualTo(base);
    check("close", C.close(other));
    Path unpacked = there.resolve(name + "-unpacked");
    assertThat(unpacked).hasBinaryContent(base);
    assertThat(Files.getLastModifiedTime(unpacked)).isEqualTo(LONG_AGO);
    // Before the check, which would recall a lease that its holder does not know of.
    provesNoStaleLease();
    provesEqual();
    here = own(cluster.mount(HOLDER, VOLUME, IDLE));
    assertThat(Files.readAllBytes(here.resolve(name))).startsWith(base);
  }

  /** Writes a file as dpkg does. Its bytes reach the members after its mtime was set. */
  private void unpack(Path file) throws Exception {
    int fd = Posix.open(file.toString(), Posix.O_RDWR | Posix.O_CREAT);
    Posix.pwrite(fd, marked("base"), 0);
    Files.setLastModifiedTime(file, LONG_AGO);
    check("fsync", C.fsync(fd));
    check("close", C.close(fd));
  }
}
