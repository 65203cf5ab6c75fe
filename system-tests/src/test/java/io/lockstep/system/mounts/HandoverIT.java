package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.fs.fuse.Liveness;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/** Tests mounts that outlive their processes (P17). The last tests end the mounts. */
@Timeout(Await.TEST_SECONDS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
@Needs(FUSE)
class HandoverIT extends ClusterCase {
  private static final String HERE = "mount-here";
  private static final String THERE = "mount-there";
  private static final String STORAGE = TestCluster.storage(1);
  private static final int KILLS = Integer.getInteger("handover.kills", 1);
  private static final int REPLICAS = Integer.getInteger("handover.replicas", 1);
  private static final int TRIES_MAX = 5;
  private static final int LOCK_EX = 2;
  private static final int LOCK_UN = 8;

  private static HandoverMount mount;
  private static HandoverMount other;
  private static Path here;
  private static Path there;

  @BeforeAll
  static void start() throws Exception {
    start("handover", REPLICAS);
    mount = new HandoverMount(cluster, HERE, "handover");
    other = new HandoverMount(cluster, THERE, "handover");
    here = mount.point();
    there = other.point();
  }

  private static int open(Path file) throws Posix.Failed {
    return Posix.open(file.toString(), Posix.O_RDWR | Posix.O_CREAT);
  }

  private static void write(int fd, String text) throws Posix.Failed {
    Posix.check("write", Posix.C.write(fd, text.getBytes(StandardCharsets.UTF_8), text.length()));
  }

  private static String read(int fd, int length) throws Posix.Failed {
    byte[] bytes = new byte[length];
    Posix.check("pread", Posix.C.pread(fd, bytes, length, 0));
    return new String(bytes, StandardCharsets.UTF_8);
  }

  @Test
  @Order(0)
  void storesOutliveAHandoverButUndoNoChangeOfAnotherMount() throws Exception {
    Path habits = Path.of(HandoverIT.class.getResource("/programs/habits.py").toURI());
    String play = "MEANWHILE='kill -9 %d' python3 '%s' outliving '%s/stores' '%s/stores'";
    try {
      assertThat(
              script(
                  cluster.top(), play.formatted(cluster.process(HERE).pid(), habits, here, there)))
          .isEmpty();
    } finally {
      mount.awaitSuccessor();
    }
  }

  @Test
  @Order(1)
  void openFilesAndLocksSurviveAndUnsentWritesAreReportedOnce() throws Exception {
    mount.replaceKeeper();
    Files.writeString(there.resolve("cached"), "old");
    FileTime old =
        Files.getLastModifiedTime(Files.writeString(there.resolve("overwritten"), "old"));
    assertThat(cluster.ask("snapshot", "create", VOLUME, "before").exitCode()).isZero();
    int inSnapshot = Posix.open(here + "/.snapshots/before/cached", Posix.O_RDONLY);
    int nameless = open(here.resolve("nameless"));
    int unsent = open(here.resolve("unsent"));
    int beside = open(here.resolve("unsent"));
    int cached = open(here.resolve("cached"));
    int rival = open(there.resolve("cached"));
    int holder = open(there.resolve("awaited"));
    int waiter = open(here.resolve("awaited"));
    int overwritten = open(here.resolve("overwritten"));
    try (DirectoryStream<Path> listing = Files.newDirectoryStream(here)) {
      Files.delete(here.resolve("nameless"));
      write(nameless, "one ");
      assertThat(Posix.C.fsync(nameless)).isZero();
      assertThat(Posix.C.flock(cached, LOCK_EX)).isZero();
      assertThat(Posix.C.flock(holder, LOCK_EX)).isZero();
      FutureTask<Integer> waiting = new FutureTask<>(() -> Posix.C.flock(waiter, LOCK_EX));
      new Thread(waiting).start();
      Await.until("two hold and one waits", () -> fileLocks() == 3);
      assertThat(read(cached, 3)).isEqualTo("old");

      // The master hears of the chmod, but not of the write before it.
      write(overwritten, "new");
      assertThat(Posix.C.fsync(overwritten)).isZero();
      Files.setAttribute(here.resolve("overwritten"), "unix:mode", 0600);

      // The next write needs no member only while the lease is there, and an idle one ends.
      write(unsent, "safe ");
      assertThat(Posix.C.fsync(unsent)).isZero();
      cluster.freeze(STORAGE);
      try {
        write(unsent, "doubtful");
        mount.kill();
      } finally {
        cluster.resume(STORAGE);
      }
      write(rival, "new");
      assertThat(read(cached, 3)).as("the kernel's pages went before the lease").isEqualTo("new");
      mount.awaitSuccessor();

      for (int fd : List.of(unsent, beside)) {
        assertThatThrownBy(() -> Posix.check("fsync", Posix.C.fsync(fd)))
            .hasMessage("fsync: errno " + Posix.EIO);
        assertThat(Posix.C.fsync(fd)).isZero();
      }
      write(nameless, "two");
      assertThat(read(nameless, 7)).isEqualTo("one two");
      assertThat(Files.getLastModifiedTime(there.resolve("overwritten"))).isGreaterThan(old);
      assertThat(read(inSnapshot, 3)).isEqualTo("old");
      assertThat(listing).contains(here.resolve("cached"));
      assertThat(Posix.C.flock(rival, Posix.LOCK_EX_NB)).isNegative();
      assertThat(waiting.isDone()).isFalse();
      assertThat(Posix.C.flock(holder, LOCK_UN)).isZero();
      assertThat(Await.result(waiting)).isZero();
    } finally {
      List.of(inSnapshot, nameless, unsent, beside, cached, rival, holder, waiter, overwritten)
          .forEach(Posix.C::close);
    }
    Await.until("inherited locks end with their files", () -> fileLocks() == 0);
  }

  @Test
  @Order(2)
  void scriptThatHasLostItsLockStaysFencedThroughAnUpgrade() throws Exception {
    String script = "exec 9>lock; flock 9; echo locked; read; mkdir fenced; exec 9>&-; mkdir free";
    Process shell = new ProcessBuilder("bash", "-c", script).directory(here.toFile()).start();
    try {
      assertThat(shell.inputReader().readLine()).isEqualTo("locked");
      JsonNode locks = cluster.ask("lock", "list", "--output=json").json().path("fileLocks");
      assertThat(
              cluster
                  .ask("lock", "clear", "--client=" + locks.at("/0/session").asString())
                  .exitCode())
          .isZero();
      mount.upgrade(() -> () -> true);
      shell.getOutputStream().close();
      assertThat(shell.waitFor()).isZero();
    } finally {
      shell.destroy();
    }
    assertThat(there.resolve("fenced")).doesNotExist();
    assertThat(there.resolve("free")).exists();
  }

  private static int fileLocks() throws IOException {
    return cluster.ask("lock", "list", "--output=json").json().path("fileLocks").size();
  }

  @Test
  @Order(2)
  @Timeout(value = 4, unit = TimeUnit.HOURS)
  void programsGoOnThroughAnUpgradeAndKills() throws Exception {
    try (HandoverLoad load =
        new HandoverLoad(here, there, Files.createDirectory(cluster.top().resolve("tar")))) {
      Await.until("all programs work", load.progress());
      long longestMs = 0;
      int kills = 0;
      for (boolean hit = false; kills < KILLS || !hit; kills++) {
        assertThat(kills)
            .as("kills until one hits requests, else INCONCLUSIVE")
            .isLessThan(KILLS + TRIES_MAX);
        if (kills % HandoverMount.KILLS_IN_A_ROW == 0) {
          long before = load.errors();
          mount.upgrade(load::progress);
          assertThat(load.errors()).as("errors after an upgrade").isEqualTo(before);
        }
        if (kills == 1) {
          // This time it is the parent of the mount's process.
          mount.replaceKeeper();
        }
        long hits = mount.takeoversWithRequests();
        long errors = load.errors();
        mount.kill();
        longestMs = Math.max(longestMs, Await.until("all programs go on", load.progress()));
        mount.awaitSuccessor();
        assertThat(load.errors() - errors)
            .as("errors after one kill: from a write, and from the next fsync")
            .isLessThanOrEqualTo(2);
        hit |= mount.takeoversWithRequests() > hits;
      }
      load.finish();
      System.out.printf("%d kills, %d with EIO%n", kills, load.errors());
      Promises.within("all programs go on after a kill", HandoverMount.WAIT_MS, longestMs);
    }
    if (REPLICAS > 1) {
      provesEqual();
    }
  }

  @Test
  @Order(3)
  void lazilyUnmountedMountEndsWithItsLastUser() throws Exception {
    int fd = open(here.resolve("late"));
    try {
      Said said = TestCluster.run(Map.of(), List.of("umount", "--lazy", here.toString()));
      assertThat(said.exitCode()).as(said.err()).isZero();
      assertThat(new MountPoint(here).isThere()).isFalse();
      write(fd, "after the unmount");
    } finally {
      Posix.C.close(fd);
    }
    mount.awaitEnd();
    assertThat(there.resolve("late")).hasContent("after the unmount");
  }

  /** As {@code quickstart stop} does, which may not know the newest process. */
  @Test
  @Order(4)
  void stoppingTheKeeperEndsTheMount() throws Exception {
    mount = new HandoverMount(cluster, HERE, "handover");
    cluster.stop(mount.keeper());
    assertThat(mount.hasEnded()).isTrue();
    assertThat(new MountPoint(here).isThere()).isFalse();
  }

  @Test
  @Tag("soak")
  @Order(5)
  void forcedUnmountEndsTheKeeperToo() throws Exception {
    mount = new HandoverMount(cluster, HERE, "handover");
    Said said = TestCluster.run(Map.of(), List.of("umount", "--force", here.toString()));
    assertThat(said.exitCode()).as(said.err()).isZero();
    assertThat(mount.hasEnded()).isTrue();
    assertThat(new MountPoint(here).isThere()).isFalse();
  }

  @Test
  @Order(6)
  void programsGetErrorsIfNoSuccessorComes() throws Exception {
    ProcessIdentity keeper = cluster.process(other.keeper());
    ProcessHandle parent = ProcessHandle.of(keeper.pid()).orElseThrow();
    // Without it, no successor can serve before it is killed.
    Files.delete(cluster.directory().secretFile());
    other.kill();
    Await.until(
        "the keeper gives up",
        () -> {
          parent.children().forEach(ProcessHandle::destroyForcibly);
          return !keeper.isAlive();
        });
    assertThat(Liveness.of(there)).isEqualTo(Liveness.DEAD);
  }
}
