package io.lockstep.fs.fuse;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.core.Need.UNKILLABLE_DROP;
import static io.lockstep.core.Need.WRITABLE_SYS;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.KernelTests;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** How mounts begin and end. */
@Timeout(Await.TEST_SECONDS)
@Needs(FUSE)
class MountLifecycleIT {
  /** Each search for data makes the mount drop the pages of a file that may be mapped. */
  private static final String SEEKER =
      """
      import os, sys, time
      with open(sys.argv[1], "w") as file:
          file.write("gate".ljust(4096))
      fd = os.open(sys.argv[1], os.O_RDWR)
      print(flush=True)
      while True:
          os.lseek(fd, 0, os.SEEK_DATA)
          time.sleep(0.1)
      """;

  private static final String LOG_LINE = "\\d\\d:\\d\\d:\\d\\d\\.\\d{3} .*";

  private static final int SIGKILL = 9;

  private Scratch scratch;
  private Path mountPoint;

  @BeforeEach
  void make() throws IOException {
    scratch = new Scratch();
    mountPoint = scratch.directory("mount");
  }

  @AfterEach
  void remove() throws IOException {
    while (MountProcess.isMounted(mountPoint)) {
      assertThat(Mounter.unmount(mountPoint, true, Await.DEADLINE_NS)).isTrue();
    }
    scratch.close();
  }

  private static void refused(String because, String... arguments) throws Exception {
    MountProcess process = MountProcess.launch(arguments);
    try {
      assertThat(process.awaitExit()).isEqualTo(1);
      assertThat(process.said().lines().filter(line -> !line.matches(LOG_LINE))).hasSize(1);
      assertThat(process.said()).contains(because);
    } finally {
      process.kill();
    }
  }

  /** In the gate, BadInputIT shows this with the real command. */
  @Test
  @Tag("soak")
  void missingMountPointIsRefused() throws Exception {
    refused("missing does not exist", scratch.path() + "/missing");
  }

  /** In the gate, BadInputIT shows this with the real command. */
  @Test
  @Tag("soak")
  void fileIsRefusedAsMountPoint() throws Exception {
    Path file = Files.createFile(scratch.path().resolve("file"));
    refused("file is not a directory", file.toString());
  }

  /** The kernel lowers the setting when it gets the mount's first answer, which was a race. */
  @Test
  @Tag("long")
  @Needs({ROOT, WRITABLE_SYS})
  void everyMountReadsFarAhead() throws Exception {
    String[] points = new String[8];
    for (int i = 0; i < points.length; i++) {
      points[i] = scratch.directory("mount-" + i).toString();
    }
    try (MountProcess process = MountProcess.start(points)) {
      for (String point : points) {
        long device = process.mounts().on(Path.of(point)).orElseThrow().device();
        Path setting = Path.of("/sys/class/bdi/0:" + device + "/read_ahead_kb");
        assertThat(setting).hasContent("4096");
      }
    }
  }

  @Test
  @Tag("soak")
  void directoryThatHoldsFilesIsRefusedUnlessTold() throws Exception {
    Path file = Files.createFile(mountPoint.resolve("file"));
    refused("is not empty", mountPoint.toString());
    try (MountProcess process = MountProcess.start("nonempty", mountPoint.toString())) {
      assertThat(process.isAlive()).isTrue();
      assertThat(Files.exists(file)).isFalse();
    }
    assertThat(Files.exists(file)).isTrue();
  }

  /** In the gate, BadInputIT shows this with the real command. */
  @Test
  @Tag("soak")
  void livingMountIsRefusedAsMountPoint() throws Exception {
    try (MountProcess first = MountProcess.start(mountPoint.toString())) {
      Files.createFile(mountPoint.resolve("file"));
      refused("is already a mount point (fuse.lockstep)", mountPoint.toString());
      assertThat(first.isAlive()).isTrue();
      assertThat(Files.exists(mountPoint.resolve("file"))).isTrue();
    }
  }

  /** In the gate, DeadMountIT shows this for a mount that waits for its master. */
  @Test
  @Tag("soak")
  void mountThatStandsStillIsNotTakenForDead() throws Exception {
    try (MountProcess first = MountProcess.start(mountPoint.toString())) {
      Files.createFile(mountPoint.resolve("file"));
      first.signal(Posix.SIGSTOP);
      try {
        refused("lockstep umount --force " + mountPoint, mountPoint.toString());
      } finally {
        first.signal(Posix.SIGCONT);
      }
      assertThat(Files.exists(mountPoint.resolve("file"))).isTrue();
    }
  }

  /** In the gate, the next test ends its mount in this way. */
  @Test
  @Tag("soak")
  void unmountingFromOutsideEndsTheProcess() throws Exception {
    Path odd = scratch.directory("a b\\c");
    try (MountProcess process = MountProcess.start(odd.toString())) {
      Files.createFile(odd.resolve("file"));
      assertThat(Mounter.unmount(odd, false, Await.DEADLINE_NS)).isTrue();
      assertThat(process.awaitExit()).isZero();
    }
    assertThat(Files.exists(odd.resolve("file"))).isFalse();
  }

  @Test
  void oneMebibyteIsOneRequestAndAWriteNeedsNoOther() throws Exception {
    try (MountProcess process = MountProcess.start("count", mountPoint.toString())) {
      int fd = Posix.open(mountPoint + "/file", Posix.O_RDWR | Posix.O_CREAT | Posix.O_DIRECT);
      byte[] bytes = new byte[1 << 20];
      for (int i = 0; i < 10; i++) {
        Posix.pwrite(fd, bytes, (long) i << 20);
        assertThat(Posix.pread(fd, 1 << 20, (long) i << 20)).hasSize(1 << 20);
      }
      Posix.C.close(fd);
      assertThat(Mounter.unmount(mountPoint, false, Await.DEADLINE_NS)).isTrue();
      assertThat(process.awaitExit()).isZero();
      // A buffer of the application that is no whole number of pages takes one more.
      assertThat(count(process.said(), "write")).isBetween(10, 20);
      assertThat(count(process.said(), "read")).isBetween(10, 20);
      assertThat(count(process.said(), "getxattr")).isLessThanOrEqualTo(1);
    }
  }

  /** P12: whoever waits for a lease does not make others wait. */
  @Test
  @Tag("long")
  void aHundredThatWaitLeaveRoomForOthers() throws Exception {
    int readers = 100;
    ExecutorService threads = Executors.newFixedThreadPool(readers);
    try (MountProcess process = MountProcess.start(mountPoint.toString())) {
      int fd = Posix.open(mountPoint + "/file", Posix.O_RDWR | Posix.O_CREAT | Posix.O_DIRECT);
      Posix.pwrite(fd, Arrays.copyOf("gate".getBytes(US_ASCII), 4096), 0);
      List<Future<byte[]>> reads = new ArrayList<>();
      for (int i = 0; i < readers; i++) {
        reads.add(threads.submit(() -> Posix.pread(fd, 4096, 0)));
      }
      Files.createFile(mountPoint.resolve("other"));
      assertThat(Files.exists(mountPoint.resolve("other"))).isTrue();
      assertThat(reads).noneMatch(Future::isDone);
      Posix.pwrite(fd, Arrays.copyOf("open".getBytes(US_ASCII), 4096), 0);
      for (Future<byte[]> read : reads) {
        assertThat(read.get()).startsWith("open".getBytes(US_ASCII));
      }
      Posix.C.close(fd);
      assertThat(process.isAlive()).isTrue();
    } finally {
      threads.shutdownNow();
    }
  }

  private static int count(String said, String kind) {
    Matcher matcher = Pattern.compile("kind=" + kind + ", ended=(\\d+)").matcher(said);
    return matcher.find() ? Integer.parseInt(matcher.group(1)) : 0;
  }

  /** In the gate, the next test shows this for a mount that is in use. */
  @Test
  @Tag("soak")
  void sigtermUnmounts() throws Exception {
    try (MountProcess process = MountProcess.start(mountPoint.toString())) {
      long start = System.nanoTime();
      process.terminate();
      assertThat(process.awaitExit()).isEqualTo(143);
      System.out.println("SIGTERM to exit: " + (System.nanoTime() - start) / 1_000_000 + " ms");
      assertThat(MountProcess.isMounted(mountPoint)).isFalse();
    }
  }

  @Test
  void sigtermEndsAMountThatIsInUse() throws Exception {
    try (MountProcess process = MountProcess.start(mountPoint.toString())) {
      int fd = Posix.open(mountPoint + "/file", Posix.O_RDWR | Posix.O_CREAT);
      Process inside = new ProcessBuilder("sleep", "1000").directory(mountPoint.toFile()).start();
      try {
        process.terminate();
        assertThat(process.awaitExit()).isEqualTo(143);
        assertThat(MountProcess.isMounted(mountPoint)).isFalse();
        assertThat(Posix.C.pwrite(fd, new byte[1], 1, 0)).isNegative();
      } finally {
        inside.destroyForcibly();
        Posix.C.close(fd);
      }
    }
  }

  /** In the gate, LeaseHolderIT mounts again where a mount was killed. */
  @Test
  @Tag("soak")
  void killedProcessLeavesAMountPointThatTheNextMountClears() throws Exception {
    try (MountProcess process = MountProcess.start(mountPoint.toString())) {
      int fd = Posix.open(mountPoint + "/file", Posix.O_RDWR | Posix.O_CREAT);
      process.kill();
      assertThat(MountProcess.isMounted(mountPoint)).isTrue();
      assertThat(Posix.C.pwrite(fd, new byte[1], 1, 0)).isNegative();
      Posix.C.close(fd);
      try (MountProcess next = MountProcess.start(mountPoint.toString())) {
        Files.createFile(mountPoint.resolve("other"));
        assertThat(next.isAlive()).isTrue();
      }
    }
    assertThat(mountPoint.toFile().list()).isEmpty();
  }

  @Test
  @Tag("soak")
  void killedMountIsDeadThoughTheKernelKeepsItsAttributes() throws Exception {
    try (MountProcess process = MountProcess.start("loose", mountPoint.toString())) {
      Posix.stat(mountPoint.toString());
      assertThat(Liveness.of(mountPoint)).isEqualTo(Liveness.ANSWERS);
      process.kill();
      assertThat(Liveness.of(mountPoint)).isEqualTo(Liveness.DEAD);
    }
  }

  /**
   * Each mount but the first begins on the dead one before it. {@code -Dmounts.kills=} says how
   * many.
   */
  @Test
  @Timeout(1800)
  void programsGetErrorsAtEachKillAndWriteNothingBelowTheMountPoint() throws Exception {
    String writes = "exec 3>\"$0/open\"; while echo a >&3 && echo b >\"$0/new\"; do echo; done";
    for (int i = 0; i < Integer.getInteger("mounts.kills", 1); i++) {
      MountProcess process = MountProcess.start(mountPoint.toString());
      Process writer = new ProcessBuilder("sh", "-c", writes, mountPoint.toString()).start();
      try {
        int rounds = 1 + i % 50;
        assertThat(writer.getInputStream().readNBytes(rounds)).hasSize(rounds);
        process.kill();
        Await.exit(writer);
        assertThat(Liveness.of(mountPoint)).isEqualTo(Liveness.DEAD);
      } finally {
        writer.destroyForcibly();
        process.kill();
      }
    }
    assertThat(Mounter.unmount(mountPoint, true, Await.DEADLINE_NS)).isTrue();
    assertThat(mountPoint.toFile().list()).isEmpty();
  }

  /**
   * A thread that drops pages waits for one that is being read, and the read for an answer: without
   * the watching child the connection would stay open, and the reader wait for ever. Newer kernels
   * end that wait by themselves, so only an older one shows that the child works.
   */
  @Test
  @Tag("long")
  @Tag(KernelTests.TAG)
  @Needs(ROOT)
  void whoReadsFromAMountThatIsKilledWhileItDropsPagesGetsAnError() throws Exception {
    assertThat(
            readerEndsWhenItsMountIsKilled(
                Await.DEADLINE, /* lazily= */ true, mountPoint.toString()))
        .isTrue();
  }

  @Test
  @Tag("soak")
  @Timeout(1800)
  @Needs(ROOT)
  void twentyKillsLeaveNoTaskWaiting() throws Exception {
    for (int i = 0; i < 20; i++) {
      assertThat(readerEndsWhenItsMountIsKilled(Await.DEADLINE, i % 2 == 1, mountPoint.toString()))
          .isTrue();
    }
  }

  @Test
  @Tag("long")
  @Needs({ROOT, UNKILLABLE_DROP})
  void withoutTheWatchingChildHeWaits() throws Exception {
    assertThat(
            readerEndsWhenItsMountIsKilled(
                Duration.ofSeconds(3), /* lazily= */ false, "unwatched", mountPoint.toString()))
        .isFalse();
  }

  /**
   * @param lazily whether the mount is unmounted lazily before the kill
   */
  private boolean readerEndsWhenItsMountIsKilled(
      Duration patience, boolean lazily, String... arguments) throws Exception {
    String file = mountPoint + "/file";
    try (MountProcess process = MountProcess.startInContainer(arguments)) {
      long connection = process.mounts().on(mountPoint).orElseThrow().device();
      Process seeker = process.beside("python3", "-c", SEEKER, file).start();
      assertThat(seeker.getInputStream().read()).as("the seeker has opened the file").isPositive();
      Process reader =
          process.beside("cat", file).redirectOutput(ProcessBuilder.Redirect.DISCARD).start();
      try {
        Await.until("a page is dropped while it is read, else INCONCLUSIVE", process::isStuck);
        if (lazily) {
          assertThat(process.beside("umount", "-icl", mountPoint.toString()).start().waitFor())
              .isZero();
        }
        process.signal(SIGKILL);
        boolean ends = reader.waitFor(patience.toSeconds(), TimeUnit.SECONDS);
        assertThat(ends && reader.exitValue() == 0).as("the reader got no error").isFalse();
        if (ends) {
          Await.until("no task is left", () -> !process.isAlive() && !seeker.isAlive());
        }
        return ends;
      } finally {
        FuseControl.abort(connection, reader::isAlive);
        Await.exit(seeker.destroyForcibly());
      }
    }
  }

  @Test
  void readOnlyMountRefusesChanges() throws Exception {
    try (MountProcess process = MountProcess.start("ro", mountPoint.toString())) {
      byte[] file = Posix.path(mountPoint + "/file");
      assertThat(Posix.C.open(file, Posix.O_RDWR | Posix.O_CREAT, 0600)).isNegative();
      assertThat(mountPoint.toFile().list()).isEmpty();
      assertThat(process.isAlive()).isTrue();
    }
  }
}
