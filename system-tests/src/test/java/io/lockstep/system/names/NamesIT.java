package io.lockstep.system.names;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.Threads;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.TestInstance;

/**
 * Tests two mounts of one volume that answer for names from their directory leases. A change on one
 * mount is seen by the next call on the other. A mount that dies or hangs delays others no longer
 * than its leases live.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SharedCluster
@Needs(FUSE)
class NamesIT extends ClusterCase {
  private static final int ROUNDS = Integer.getInteger("names.rounds", 28);
  private static final int CALLS = Integer.getInteger("names.calls", 200);
  private static final int STOPS = Integer.getInteger("names.stops", 1);
  private static final int LOOKERS = 2;

  private Path here;
  private Path there;

  /** The directory of the current test, with the same name on both mounts. */
  private String top;

  @BeforeAll
  void start() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    there = own(mounted("mount-b"));
  }

  @BeforeEach
  void makeDirectory(TestInfo test) throws IOException {
    top = test.getTestMethod().orElseThrow().getName();
    Files.createDirectory(here.resolve(top));
  }

  /**
   * A busy machine makes such pauses. Ratis would end the term, and all leases would be at risk.
   */
  @Test
  void masterKeepsItsTermThroughAShortPause() throws Exception {
    String before = lockdTerm();
    cluster.freeze(TestCluster.MASTER);
    long untilNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(2);
    Await.until("the pause is over", () -> System.nanoTime() - untilNs > 0);
    cluster.resume(TestCluster.MASTER);
    for (int i = 0; i < 20; i++) {
      Files.createDirectory(here.resolve(top).resolve("d" + i));
    }
    assertThat(lockdTerm()).isEqualTo(before);
  }

  private static String lockdTerm() throws Exception {
    String status = cluster.ask("cluster", "status").out();
    Matcher term = Pattern.compile("lockd term [0-9]+").matcher(status);
    assertThat(term.find()).as(status).isTrue();
    return term.group();
  }

  @Test
  void whatOneMountChangesTheOtherSeesAtOnce() throws Exception {
    Path oneSide = here.resolve(top);
    Path otherSide = there.resolve(top);
    Files.createDirectory(oneSide.resolve("d"));
    Files.createDirectory(oneSide.resolve("e"));
    long seed = Long.getLong("seed", Long.getLong("chance", 1));
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    AtomicBoolean over = new AtomicBoolean();
    ExecutorService lookers = Executors.newFixedThreadPool(LOOKERS);
    try {
      // These threads get leases on both directories again and again, on both mounts.
      Future<Long> first = lookers.submit(() -> look(oneSide, over));
      Future<Long> second = lookers.submit(() -> look(otherSide, over));
      for (int i = 0; i < ROUNDS; i++) {
        boolean swap = random.nextBoolean();
        Path changer = swap ? otherSide : oneSide;
        Path seer = swap ? oneSide : otherSide;
        round(changer, seer, random.nextInt(7), i);
      }
      over.set(true);
      assertThat(Await.result(first)).isPositive();
      assertThat(Await.result(second)).isPositive();
    } finally {
      over.set(true);
      lookers.shutdownNow();
    }
  }

  /** Without a path there is no lookup, so only a recall takes old attributes from the kernel. */
  @Test
  void attributesThatTheKernelKeepsAreNeverOld() throws Exception {
    // Not opened: the attributes of a file that another mount may be writing are never kept.
    Path file = there.resolve(top).resolve("file");
    Posix.check("mknod", Posix.C.mknod(Posix.path(file.toString()), 0644, 0));
    int directory = Posix.open(here.resolve(top).toString(), Posix.O_RDONLY);
    int fd = Posix.open(here.resolve(top).resolve("file").toString(), Posix.O_RDONLY);
    try {
      awaitKept(fd);
      Posix.check("chmod", Posix.C.chmod(Posix.path(file.toString()), 0600));
      assertThat(Posix.fstat(fd).mode() & 0777).isEqualTo(0600);
      awaitKept(fd);
      Files.createLink(file.resolveSibling("link"), file);
      assertThat(Posix.fstat(fd).nlink()).isEqualTo(2);
      Files.delete(file.resolveSibling("link"));
      awaitKept(directory);
      Files.createDirectory(file.resolveSibling("inner"));
      assertThat(Posix.fstat(directory).nlink()).isEqualTo(3);
      awaitKept(fd);
      Files.write(file, new byte[7]);
      assertThat(Posix.fstat(fd).size()).isEqualTo(7);
    } finally {
      Posix.C.close(fd);
      Posix.C.close(directory);
    }
  }

  @Test
  void namesThatTheKernelKeepsAreNeverOld() throws Exception {
    Path deep = Files.createDirectories(here.resolve(top).resolve("a/b/c/d"));
    Files.createDirectory(here.resolve(top).resolve("other"));
    Path theirs = there.resolve(top);
    for (int round = 0; round < 3; round++) {
      awaitNamesKept(deep);
      Files.move(theirs.resolve("a/b"), theirs.resolve("a/moved"));
      assertThat(deep).doesNotExist();
      Files.move(theirs.resolve("a/moved"), theirs.resolve("a/b"));

      awaitNamesKept(deep);
      Path moved = Files.move(deep, here.resolve(top).resolve("other/d"));
      Files.delete(theirs.resolve("other/d"));
      Files.createFile(theirs.resolve("other/d"));
      assertThat(moved).isRegularFile();
      Files.delete(moved);
      Files.createDirectory(deep);
    }
  }

  @Test
  void listingLendsNothing() throws Exception {
    script(there.resolve(top), "mkfifo changed moved");
    Path directory = here.resolve(top);
    // Until 50 ms after a recall, a listing has no lease, and tells the kernel only names.
    assertThat(script(directory, "sleep 0.1; ls")).isEqualTo("changed\nmoved");
    script(there.resolve(top), "chmod 604 changed; mv moved elsewhere");
    assertThat(Posix.stat(directory + "/changed").mode() & 0777).isEqualTo(0604);
    assertThat(directory.resolve("moved")).doesNotExist();
  }

  /** Waits until a walk along the path does not put this thread to sleep. */
  private void awaitNamesKept(Path directory) {
    int calls = 20;
    Await.until(
        "the kernel keeps the names",
        () -> {
          // Only a name that paths go through is lent.
          for (int i = 0; i < 2; i++) {
            assertThat(directory.resolve("absent")).doesNotExist();
          }
          long before = sleeps();
          for (int i = 0; i < calls; i++) {
            Posix.stat(directory.toString());
          }
          return sleeps() - before < calls / 2;
        });
  }

  /** Waits until the kernel answers for the descriptor without this thread going to sleep. */
  private void awaitKept(int fd) {
    int calls = 100;
    Await.until(
        "the kernel keeps the attributes",
        () -> {
          Posix.stat(here.resolve(top).resolve("file").toString());
          long before = sleeps();
          for (int i = 0; i < calls; i++) {
            Posix.fstat(fd);
          }
          return sleeps() - before < calls / 10;
        });
  }

  private static long sleeps() throws IOException {
    return Files.readAllLines(Path.of("/proc/thread-self/status")).stream()
        .filter(line -> line.startsWith("voluntary_ctxt_switches"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
        .findFirst()
        .orElseThrow();
  }

  /** After ESTALE, Linux looks the path up once more. A second ESTALE reaches the application. */
  @Test
  @Tag("long")
  void noCallWithAPathShowsThatItsFileIsStale() throws Exception {
    PathCalls calls = new PathCalls(here.resolve(top), there.resolve(top));
    long startNs = System.nanoTime();
    calls.run(CALLS, Await.DEADLINE.plusSeconds(CALLS / 20));
    System.out.printf(
        "%d calls in %d ms, changes %s%n",
        CALLS, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs), calls.changes);
    assertThat(calls.wrong).isEmpty();
    assertThat(calls.changes).as("names that were changed meanwhile").hasSize(6);
  }

  /** The stop outlasts the time for which the master keeps a file without a name. */
  @Test
  @Tag("soak")
  void callThatIsHeldUpAfterItsLookupFindsTheNewFile() throws Exception {
    Path file = Files.writeString(here.resolve(top).resolve("file"), "text");
    AtomicBoolean over = new AtomicBoolean();
    AtomicInteger replaced = new AtomicInteger();
    Threads threads = new Threads();
    threads.start(
        "replacer",
        () -> {
          while (!over.get()) {
            Path fresh = Files.writeString(there.resolve(top).resolve("fresh"), "text");
            Files.move(fresh, fresh.resolveSibling("file"), StandardCopyOption.ATOMIC_MOVE);
            replaced.incrementAndGet();
          }
        });
    for (int i = 0; i < 8; i++) {
      threads.start(
          "caller " + i,
          () -> {
            while (!over.get()) {
              Files.getLastModifiedTime(file);
              Posix.check(
                  "setxattr",
                  Posix.C.setxattr(
                      Posix.path(file.toString()), Posix.path("user.x"), new byte[1], 1, 0));
            }
          });
    }
    int stopsWithChanges = 0;
    try {
      // A mount that is stopped while it holds a lease holds up the replacer.
      for (int stop = 0; stop < STOPS || (stopsWithChanges == 0 && stop < 15); stop++) {
        int goal = replaced.get() + 50;
        Await.until("the file is replaced", () -> replaced.get() >= goal);
        cluster.freeze(TestCluster.MOUNT);
        int before = replaced.get();
        TimeUnit.SECONDS.sleep(5);
        stopsWithChanges += replaced.get() > before + 1 ? 1 : 0;
        cluster.resume(TestCluster.MOUNT);
      }
    } finally {
      over.set(true);
    }
    threads.join();
    assertThat(stopsWithChanges).as("else INCONCLUSIVE").isPositive();
  }

  /**
   * The kernel knows only one place for each directory. It can move the directory only while this
   * mount changes nothing in the old parent.
   */
  @Test
  @Tag("long")
  void noCallShowsThatAnotherMountMovesItsDirectory() throws Exception {
    MovedDirectoryCalls calls = new MovedDirectoryCalls(here.resolve(top), there.resolve(top));
    calls.run(CALLS, Await.DEADLINE.plusSeconds(CALLS / 20));
    System.out.println(calls);
    assertThat(calls.wrong).isEmpty();
    assertThat(calls.found.get()).as("calls that found the directory").isPositive();
    assertThat(calls.moves.get()).as("how often it was moved").isGreaterThan(10);
  }

  /**
   * The times of a file come from two clocks: that of the mount that writes it, and that of the
   * master.
   */
  @Test
  void timesOfAFileAreTheSameOnBothMountsAndStay() throws Exception {
    for (int i = 0; i < 10; i++) {
      String name = top + "/file" + i % 3;
      String writer = (i % 2 == 0 ? here : there).resolve(name).toString();
      int fd = Posix.open(writer, Posix.O_RDWR | Posix.O_CREAT);
      Posix.pwrite(fd, new byte[100], i);
      sameTimes(name, "written");
      Posix.pwrite(fd, new byte[100], 2L * i);
      Posix.check("chmod", Posix.C.fchmod(fd, 0600 + i));
      sameTimes(name, "written, mode changed");
      Posix.pwrite(fd, new byte[100], 3L * i);
      long writtenNs = Posix.fstat(fd).ctimeNs();
      Posix.check("chmod", Posix.C.fchmod(fd, 0600 + i));
      assertThat(Posix.fstat(fd).ctimeNs()).as("after the same mode").isGreaterThan(writtenNs);
      sameTimes(name, "written, same mode");
      Posix.pwrite(fd, new byte[100], 3L * i);
      Posix.check("futimens", Posix.C.futimens(fd, Posix.times(i, 1, 0, Posix.UTIME_NOW)));
      Posix.check("link", Posix.C.link(Posix.path(writer), Posix.path(writer + "-2")));
      Posix.check("close", Posix.C.close(fd));
      sameTimes(name, "touched, linked, closed");
      Posix.check("unlink", Posix.C.unlink(Posix.path(writer + "-2")));
      sameTimes(name, "one link less");
    }
  }

  private void sameTimes(String name, String when) throws Posix.Failed {
    List<List<Long>> seen = new ArrayList<>();
    for (Path mount : List.of(here, there, here, there)) {
      Posix.Stat stat = Posix.stat(mount.resolve(name).toString());
      seen.add(List.of(stat.atimeNs(), stat.mtimeNs(), stat.ctimeNs()));
    }
    assertThat(Set.copyOf(seen)).as("times of %s, %s: %s", name, when, seen).hasSize(1);
  }

  /** Looks at names that come and go, only to keep the leases in use. */
  private static long look(Path mount, AtomicBoolean over) throws IOException {
    long looks = 0;
    while (!over.get()) {
      for (String name : new String[] {"d", "e"}) {
        try (Stream<Path> all = Files.list(mount.resolve(name))) {
          for (Path path : (Iterable<Path>) all::iterator) {
            Files.exists(path, LinkOption.NOFOLLOW_LINKS);
            looks++;
          }
        }
        Files.exists(mount.resolve(name).resolve("file"), LinkOption.NOFOLLOW_LINKS);
        looks++;
      }
    }
    return looks;
  }

  private static void round(Path changer, Path seer, int kind, int number) throws IOException {
    Path file = changer.resolve("d/file");
    Path seen = seer.resolve("d/file");
    Path other = changer.resolve("e/file");
    Path otherSeen = seer.resolve("e/file");
    Files.deleteIfExists(other);
    assertThat(exists(otherSeen)).as("removed, round %d", number).isFalse();
    Files.deleteIfExists(file);
    assertThat(exists(seen)).as("removed, round %d", number).isFalse();
    Files.write(file, new byte[number % 5000]);
    assertThat(Files.size(seen)).as("size, round %d", number).isEqualTo(number % 5000);
    switch (kind) {
      case 0 -> {
        Files.move(file, other);
        assertThat(exists(seen)).as("moved away, round %d", number).isFalse();
        assertThat(exists(otherSeen)).as("moved here, round %d", number).isTrue();
      }
      case 1 -> {
        Set<PosixFilePermission> mode =
            number % 2 == 0
                ? EnumSet.of(PosixFilePermission.OWNER_READ)
                : PosixFilePermissions.fromString("rwxr-x--x");
        Files.setPosixFilePermissions(file, mode);
        assertThat(Files.getPosixFilePermissions(seen))
            .as("mode, round %d", number)
            .isEqualTo(mode);
      }
      case 2 -> {
        Files.createLink(other, file);
        assertThat(Files.getAttribute(seen, "unix:nlink")).as("links").isEqualTo(2);
        Files.delete(seer.resolve("d/file"));
        assertThat(Files.getAttribute(other, "unix:nlink")).as("links").isEqualTo(1);
      }
      case 3 -> {
        String text = "text " + number;
        Files.writeString(seen, text, StandardCharsets.UTF_8);
        assertThat(Files.readString(file)).as("bytes, round %d", number).isEqualTo(text);
        assertThat(Files.size(file)).isEqualTo(text.length());
      }
      case 4 -> {
        Files.createDirectory(other);
        assertThat(Files.isDirectory(otherSeen)).as("made, round %d", number).isTrue();
        Files.createFile(otherSeen.resolve("inner"));
        assertThat(exists(other.resolve("inner"))).as("inner, round %d", number).isTrue();
        Files.delete(other.resolve("inner"));
        assertThat(exists(otherSeen.resolve("inner"))).isFalse();
        Files.delete(otherSeen);
      }
      case 5 -> {
        Files.write(other, new byte[7]);
        Files.move(other, file, StandardCopyOption.ATOMIC_MOVE);
        assertThat(Files.size(seen)).as("replaced, round %d", number).isEqualTo(7);
      }
      default -> {
        Files.setLastModifiedTime(file, FileTime.fromMillis(number * 1000L));
        assertThat(Files.getLastModifiedTime(seen).toMillis())
            .as("time, round %d", number)
            .isEqualTo(number * 1000L);
      }
    }
  }

  private static boolean exists(Path path) throws IOException {
    try {
      Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
      return true;
    } catch (NoSuchFileException e) {
      return false;
    }
  }
}
