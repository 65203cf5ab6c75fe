package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.FileLockInterruptionException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/**
 * Tests fcntl and flock locks over two real mounts. For lockd this process is two owners, one on
 * each mount. Java's file locks are fcntl locks; the program {@code flock} takes the other kind.
 */
@Timeout(Await.TEST_SECONDS)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SharedCluster
@Needs(FUSE)
class FileLocksIT extends ClusterCase {
  private static final int COUNTS = Integer.getInteger("mounts.counts", 20);

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private Path here;
  private Path there;

  @BeforeAll
  void start() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    there = own(mounted("mount-b"));
  }

  @AfterAll
  void stop() throws Exception {
    threads.shutdownNow();
    assertThat(threads.awaitTermination(Await.DEADLINE.toSeconds(), TimeUnit.SECONDS)).isTrue();
  }

  private static FileChannel open(Path mount, String name) throws IOException {
    return FileChannel.open(
        mount.resolve(name),
        StandardOpenOption.CREATE,
        StandardOpenOption.READ,
        StandardOpenOption.WRITE);
  }

  private JsonNode fileLocks() throws Exception {
    Said said = cluster.ask("lock", "list", "--output=json");
    assertThat(said.exitCode()).as(said.err()).isZero();
    return said.json().path("fileLocks");
  }

  private static int count(FileChannel counter) throws IOException {
    int waited = 0;
    for (int i = 0; i < COUNTS; i++) {
      FileLock lock = counter.tryLock(0, Long.BYTES, false);
      if (lock == null) {
        waited++;
        lock = counter.lock(0, Long.BYTES, false);
      }
      ByteBuffer number = ByteBuffer.allocate(Long.BYTES);
      assertThat(counter.read(number, 0)).isEqualTo(Long.BYTES);
      number.putLong(0, number.getLong(0) + 1).rewind();
      counter.write(number, 0);
      lock.release();
    }
    return waited;
  }

  @Test
  void counterUnderLocksOfTwoMountsIsExact() throws Exception {
    try (FileChannel one = open(here, "counter");
        FileChannel other = open(there, "counter")) {
      one.write(ByteBuffer.allocate(Long.BYTES), 0);
      List<Callable<Integer>> counters = List.of(() -> count(one), () -> count(other));
      int waited = 0;
      long counted = 0;
      // A mount with delegated locks may finish before the other one has begun.
      for (int round = 0; waited == 0 && round < 20; round++) {
        for (Future<Integer> done : threads.invokeAll(counters)) {
          waited += done.get();
          counted += COUNTS;
        }
      }
      ByteBuffer number = ByteBuffer.allocate(Long.BYTES);
      one.read(number, 0);
      assertThat(number.getLong(0)).isEqualTo(counted);
      System.out.println("counted " + counted + " times, waited " + waited + " times");
      assertThat(waited).as("somebody waited for a lock").isPositive();
    }
  }

  /** The kernel releases a file after close(2) has returned, and so beside the next flock(2). */
  @Test
  void counterUnderFlocksThatEndByClosingIsExact() throws Exception {
    Files.writeString(here.resolve("reopened"), "0");
    TestCluster.shell(
        """
        count='
        import fcntl, os, sys
        for _ in range(int(sys.argv[2])):
            fd = os.open(sys.argv[1], os.O_RDWR)
            fcntl.flock(fd, fcntl.LOCK_EX)
            os.pwrite(fd, b"%d" % (int(os.pread(fd, 20, 0)) + 1), 0)
            os.close(fd)
        '
        python3 -c "$count" "$1" "$3" &
        python3 -c "$count" "$2" "$3" && wait $!
        """,
        here.resolve("reopened"), there.resolve("reopened"), COUNTS);

    assertThat(there.resolve("reopened")).hasContent(Integer.toString(2 * COUNTS));
  }

  @Test
  void lockOfAMountThatHasLockedOftenHoldsOnTheOther() throws Exception {
    try (FileChannel one = open(here, "often");
        FileChannel other = open(there, "often")) {
      for (int i = 0; i < 20; i++) {
        one.lock(1, 1, false).release();
      }
      FileLock held = one.lock(0, 1, false);
      assertThat(other.tryLock(0, 1, false)).isNull();
      assertThat(other.tryLock(1, 1, false)).isNotNull();
      held.release();
      assertThat(other.tryLock(0, 1, false)).isNotNull();
    }
  }

  /** Each open file holds a byte, and has a thread that waits for the other one's. */
  @Test
  void circleOfOpenFilesWaitsForAnotherThreadToUnlock() throws Exception {
    Path go = cluster.top().resolve("unlock-records");
    String program =
        """
        import concurrent.futures, fcntl, os, struct, sys, time
        def lock(fd, kind, byte):
            fcntl.fcntl(fd, fcntl.F_OFD_SETLKW, struct.pack("hhqqi4x", kind, 0, byte, 1, 0))
        files = [os.open(path, os.O_RDWR | os.O_CREAT) for path in sys.argv[1:3]]
        for n in 0, 1:
            lock(files[n], fcntl.F_WRLCK, n)
        pool = concurrent.futures.ThreadPoolExecutor(2)
        waits = [pool.submit(lock, files[n], fcntl.F_WRLCK, 1 - n) for n in (0, 1)]
        while not os.path.exists(sys.argv[3]):
            time.sleep(0.02)
        for n in 0, 1:
            lock(files[n], fcntl.F_UNLCK, n)
        for wait in waits:
            wait.result()
        for fd in files:
            lock(fd, fcntl.F_UNLCK, 1 - files.index(fd))
        """;
    Future<String> ended =
        threads.submit(() ->
            TestCluster.shell(
                "python3 -c \"$@\"",
                program,
                here.resolve("records"),
                there.resolve("records"),
                go));
    try {
      Await.until("both wait", () -> waits() == 2);
    } finally {
      Files.createFile(go);
    }
    Await.result(ended);
  }

  @Test
  void circleOverTwoMountsIsADeadlockAndAnInterruptedWaitLeavesNothing() throws Exception {
    try (FileChannel one = open(here, "circle");
        FileChannel other = open(there, "circle")) {
      FileLock mine = one.lock(0, 1, false);
      FileLock theirs = other.lock(1, 1, false);
      Future<FileLock> waiting = threads.submit(() -> one.lock(1, 1, false));
      Await.until("one waits", () -> waits() == 1);
      assertThatThrownBy(() -> other.lock(0, 1, false))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("deadlock");
      theirs.release();
      Await.result(waiting).release();
      mine.release();
    }
    FileChannel one = open(here, "circle");
    FileLock held = one.lock();
    FileChannel other = open(there, "circle");
    List<Throwable> ends = new ArrayList<>();
    Thread waiter =
        new Thread(() -> {
          try {
            other.lock();
          } catch (IOException e) {
            ends.add(e);
          }
        });
    waiter.start();
    Await.until("the other waits", () -> waits() == 1);
    waiter.interrupt();
    waiter.join(Await.DEADLINE.toMillis());
    assertThat(ends).hasSize(1).first().isInstanceOf(FileLockInterruptionException.class);
    held.release();
    one.close();
    other.close();
    Await.until("no lock is left", () -> fileLocks().isEmpty());
  }

  private int waits() throws Exception {
    int waits = 0;
    for (JsonNode lock : fileLocks()) {
      waits += lock.path("waiting").asBoolean() ? 1 : 0;
    }
    return waits;
  }

  @Test
  void flockHoldsAcrossMountsAndAKilledWaiterLeavesNothing() throws Exception {
    open(here, "file").close();
    Process holder = flock(here, "-x", "cat");
    Await.until("the file is locked", () -> fileLocks().size() == 1);
    assertThat(flock(there, "-n", "true").waitFor()).isEqualTo(1);
    Process waiter = flock(there, "-x", "true");
    Await.until("the waiter waits", () -> waits() == 1);
    waiter.destroy();
    Await.exit(waiter);
    holder.getOutputStream().close();
    Await.exit(holder);
    Await.until("no lock is left", () -> fileLocks().isEmpty());
    assertThat(flock(there, "-n", "true").waitFor()).isZero();
  }

  private static Process flock(Path mount, String option, String command) throws IOException {
    return new ProcessBuilder("flock", option, mount.resolve("file").toString(), command)
        .redirectErrorStream(true)
        .start();
  }

  @Test
  @Tag("long")
  void locksOutliveARestartOfTheMaster() throws Exception {
    try (FileChannel one = open(here, "file");
        FileChannel other = open(there, "file")) {
      FileLock held = one.lock();
      Future<FileLock> waiting = threads.submit(() -> other.lock());
      Await.until("the other waits", () -> waits() == 1);
      cluster.restartMaster();
      Await.until("the lock is told to the new master", () -> fileLocks().size() == 2);
      assertThat(waiting.isDone()).isFalse();
      held.release();
      Await.result(waiting).release();
    } catch (ExecutionException e) {
      cluster.fail();
      throw e;
    }
  }
}
