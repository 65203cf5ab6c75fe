package io.lockstep.fs.fuse;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.FileLockInterruptionException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests fcntl locks (which Java's file locks are) and flock locks. At two mounts, this process is
 * two owners.
 */
@Timeout(Await.TEST_SECONDS)
@Needs(FUSE)
class FileLocksIT {
  /** More waiting requests than both mounts together have threads. */
  private static final int WAITERS = 60;

  private static final int CLOSES = 200;

  /** How long a test waits for a lock that may be free already. */
  private static final long PATIENCE_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private static Scratch scratch;
  private static MountProcess process;
  private static Path here;
  private static Path there;
  private static ExecutorService threads;

  @BeforeAll
  static void mount() throws IOException {
    scratch = new Scratch();
    here = scratch.directory("here");
    there = scratch.directory("there");
    process = MountProcess.start(here.toString(), there.toString());
    threads = Executors.newCachedThreadPool();
  }

  @AfterAll
  static void unmount() throws IOException {
    threads.shutdownNow();
    if (process != null) {
      process.close();
    }
    scratch.close();
  }

  private static FileChannel open(Path mount, String name) throws IOException {
    return FileChannel.open(
        mount.resolve(name),
        StandardOpenOption.CREATE,
        StandardOpenOption.READ,
        StandardOpenOption.WRITE);
  }

  @Test
  void rangesExcludeEachOtherAndCloseLetsGo() throws Exception {
    try (FileChannel other = open(there, "ranges")) {
      FileChannel one = open(here, "ranges");
      one.lock(10, 10, true);
      assertThat(other.tryLock(0, 15, false)).isNull();
      try (FileLock shared = other.tryLock(0, 15, true)) {
        assertThat(shared).isNotNull();
      }
      try (FileLock beside = other.tryLock(20, Long.MAX_VALUE - 20, false)) {
        assertThat(beside).isNotNull();
      }
      one.close();
      try (FileLock all = other.tryLock()) {
        assertThat(all).isNotNull();
      }
    }
  }

  @Test
  void blockedLockIsGrantedWhenTheHolderLetsGo() throws Exception {
    try (FileChannel one = open(here, "blocked");
        FileChannel other = open(there, "blocked")) {
      FileLock held = one.lock();
      Future<FileLock> waiting = threads.submit(() -> other.lock());
      assertThatThrownBy(() -> waiting.get(1, TimeUnit.SECONDS)).hasNoCause();
      held.release();
      Await.result(waiting).release();
    }
  }

  @Test
  void interruptedWaitLeavesNothing() throws Exception {
    FileChannel one = open(here, "interrupted");
    FileLock held = one.lock();
    List<Throwable> ends = new ArrayList<>();
    FileChannel other = open(there, "interrupted");
    Thread waiter =
        new Thread(() -> {
          try {
            other.lock();
          } catch (IOException e) {
            ends.add(e);
          }
        });
    waiter.start();
    waiter.join(500);
    waiter.interrupt();
    waiter.join(Await.DEADLINE.toMillis());
    assertThat(ends).hasSize(1).first().isInstanceOf(FileLockInterruptionException.class);
    held.release();
    try (FileLock again = one.tryLock()) {
      assertThat(again).isNotNull();
    }
    one.close();
  }

  /** The interrupt of a request may overtake it, and the kernel sends no second one. */
  @Test
  void signalAtAnyMomentEndsTheWaitForALock() throws Exception {
    String script =
        """
        import ctypes, errno, fcntl, signal
        c = ctypes.CDLL(None, use_errno=True)
        holder, waiter = open("signalled", "w"), open("signalled", "w")
        fcntl.flock(holder, fcntl.LOCK_EX)
        signal.signal(signal.SIGALRM, lambda *_: None)
        for micros in range(1, 300):
            signal.setitimer(signal.ITIMER_REAL, micros / 1e6, 0.002)
            assert c.flock(waiter.fileno(), fcntl.LOCK_EX) < 0 and ctypes.get_errno() == errno.EINTR
        signal.setitimer(signal.ITIMER_REAL, 0)
        """;
    Process program = new ProcessBuilder("python3", "-c", script).directory(here.toFile()).start();
    try {
      Await.exit(program);
      assertThat(program.getErrorStream()).isEmpty();
      assertThat(program.exitValue()).isZero();
    } finally {
      program.destroyForcibly();
    }
  }

  @Test
  void circleIsADeadlock() throws Exception {
    try (FileChannel one = open(here, "circle");
        FileChannel other = open(there, "circle")) {
      FileLock mine = one.lock(0, 1, false);
      FileLock theirs = other.lock(1, 1, false);
      Future<FileLock> first = threads.submit(() -> one.lock(1, 1, false));
      Future<FileLock> second = threads.submit(() -> other.lock(0, 1, false));
      // The second request closes the circle and fails, so the first one is granted.
      Await.until("one request is refused", () -> first.isDone() || second.isDone());
      boolean firstRefused = first.isDone();
      assertThatThrownBy(() -> (firstRefused ? first : second).get())
          .isInstanceOf(ExecutionException.class)
          .hasMessageContaining("deadlock");
      (firstRefused ? mine : theirs).release();
      Await.result(firstRefused ? second : first).release();
    }
  }

  @Test
  void lockOfAnOpenFileDescriptionEndsWithIt() throws Exception {
    try (FileChannel other = open(there, "description")) {
      int fd = Posix.open(here + "/description", Posix.O_RDWR);
      Posix.lockDescription(fd);
      assertThat(other.tryLock()).isNull();
      Posix.check("close", Posix.C.close(fd));
      // A busy mount may hear of the last close long after it.
      Await.until("the lock is free", () -> isFree(other));
    }
  }

  private static boolean isFree(FileChannel file) throws IOException {
    try (FileLock lock = file.tryLock()) {
      return lock != null;
    }
  }

  /** Tries to get a lock without waiting. */
  private interface TryLock {
    void run(int fd) throws Posix.Failed;
  }

  private static void flock(int fd) throws Posix.Failed {
    Posix.check("flock", Posix.C.flock(fd, Posix.LOCK_EX_NB));
  }

  /**
   * The kernel tells the mount of the last close only after close(2) has returned, sometimes much
   * later.
   */
  @Test
  void whoAsksBehindTheLastCloseGetsTheLock() throws Exception {
    for (TryLock lock : List.<TryLock>of(FileLocksIT::flock, Posix::lockDescription)) {
      List<Future<Integer>> files = new ArrayList<>();
      for (int file = 0; file < 4; file++) {
        String name = "closed" + file;
        files.add(threads.submit(() -> lockInTurn(name, lock)));
      }
      for (Future<Integer> file : files) {
        assertThat(Await.result(file)).as("refusals").isLessThan(CLOSES / 2);
      }
    }
  }

  /**
   * Takes the lock twice at this mount and twice at the other one, each time right after a close.
   *
   * @return how often the machine was so busy that the mount did not hear of a close in time
   */
  private static int lockInTurn(String name, TryLock lock) throws Exception {
    open(here, name).close();
    int refused = 0;
    for (int i = 0; i < CLOSES; i++) {
      int fd = Posix.open((i % 4 < 2 ? here : there) + "/" + name, Posix.O_RDWR);
      long startNs = System.nanoTime();
      try {
        lock.run(fd);
      } catch (Posix.Failed e) {
        assertThat(System.nanoTime() - startNs).as("waited").isGreaterThan(PATIENCE_NS);
        refused++;
      } finally {
        Posix.check("close", Posix.C.close(fd));
      }
    }
    return refused;
  }

  @Test
  void heldLockIsRefusedAtOnce() throws Exception {
    open(here, "held").close();
    int holder = Posix.open(here + "/held", Posix.O_RDWR);
    flock(holder);
    int other = Posix.open(there + "/held", Posix.O_RDWR);
    long fastestNs = Long.MAX_VALUE;
    for (int i = 0; i < 20; i++) {
      long startNs = System.nanoTime();
      assertThatThrownBy(() -> flock(other)).isInstanceOf(Posix.Failed.class);
      fastestNs = Math.min(fastestNs, System.nanoTime() - startNs);
    }
    Promises.below(
        "the fastest refusal of a held lock",
        TimeUnit.NANOSECONDS.toMillis(PATIENCE_NS),
        TimeUnit.NANOSECONDS.toMillis(fastestNs));
    Posix.check("close", Posix.C.close(other));
    Posix.check("close", Posix.C.close(holder));
  }

  @Test
  void waitersTakeNoThreadsFromOthers() throws Exception {
    List<FileChannel> open = new ArrayList<>();
    List<Future<FileLock>> waiting = new ArrayList<>();
    for (int i = 0; i < WAITERS; i++) {
      FileChannel one = open(here, "many" + i);
      one.lock();
      open.add(one);
      FileChannel other = open(there, "many" + i);
      open.add(other);
      waiting.add(threads.submit(() -> other.lock()));
    }
    Files.writeString(there.resolve("free"), "free");
    assertThat(Files.readString(there.resolve("free"))).isEqualTo("free");
    assertThat(waiting).noneMatch(Future::isDone);
    long serving = process.threads("fuse-") - process.threads("fuse-invalidate");
    assertThat(serving).isLessThan(WAITERS);
    for (int i = 0; i < WAITERS; i++) {
      open.get(2 * i).close();
      Await.result(waiting.get(i));
      open.get(2 * i + 1).close();
    }
  }

  @Test
  void flockHoldsAcrossMountsAndAKilledWaiterLeavesNothing() throws Exception {
    open(here, "flock").close();
    Process holder = flock(here, "-x", "cat");
    while (flock(there, "-n", "true").waitFor() == 0) {
      assertThat(holder.isAlive()).isTrue();
    }
    Process waiter = flock(there, "-x", "true");
    assertThat(waiter.waitFor(500, TimeUnit.MILLISECONDS)).isFalse();
    waiter.destroy();
    Await.exit(waiter);
    holder.getOutputStream().close();
    Await.exit(holder);
    assertThat(flock(there, "-n", "true").waitFor()).isZero();
    assertThat(flock(here, "-n", "true").waitFor()).isZero();
  }

  private static Process flock(Path mount, String option, String command) throws IOException {
    return new ProcessBuilder("flock", option, mount.resolve("flock").toString(), command)
        .redirectErrorStream(true)
        .start();
  }
}
