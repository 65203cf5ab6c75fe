package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests who hears of writes that a suddenly full disk has lost, through the real kernel (P45). The
 * programs are in {@code lost-writes.py}.
 */
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class LostWritesIT extends ClusterCase {
  private static final String MUTANT = "mount-mutant";

  private static final int ROUNDS_MAX = 10;

  private static HandoverMount mount;

  @BeforeAll
  static void start() throws Exception {
    cluster = TestCluster.empty("lost");
    cluster.startMaster();
    cluster.makeSmallDisk(1);
    // A mount buffers nothing for a disk that says that it is nearly full, so this one lies.
    cluster.plant(
        TestCluster.storage(1),
        Patch.of(
            "io.lockstep.storage.store.DiskSpace",
            "Math.max(0, free(0, nowNs) - reserveBytes)",
            "free(0, nowNs) + (1L << 40)"));
    cluster.startStorage(1);
    cluster.ready(TestCluster.MASTER);
    cluster.ready(TestCluster.storage(1));
    cluster.createVolume(VOLUME, 1);
    mount = new HandoverMount(cluster, TestCluster.MOUNT, "handover");
  }

  private static String run(String scene, Path file) throws Exception {
    return run("python3", scene, file);
  }

  private static String run(String python, String scene, Path file) throws Exception {
    Path script = Path.of(LostWritesIT.class.getResource("/lost-writes.py").toURI());
    Path ballast = cluster.directory().data(TestCluster.storage(1)).resolve("ballast");
    return TestCluster.shell(python + " \"$@\"", script, scene, file, ballast);
  }

  private static String doctor() {
    Said said = cluster.ask("doctor");
    return said.out() + said.err();
  }

  @Test
  void childrenAndDuplicatesLeaveTheErrorToFsync() throws Exception {
    run("children", mount.point().resolve("shared"));
  }

  @Test
  void readersGetOldBytesButLeaveNoneInThePages() throws Exception {
    run("pages", mount.point().resolve("pages"));
  }

  @Test
  void sqliteUndoesATransactionWhoseJournalIsLost() throws Exception {
    run("rollback", mount.point().resolve("sqlite"));
  }

  @Test
  @Tag("soak")
  void sqliteCommitsAgainAfterItHasReusedALostJournal() throws Exception {
    run("journal", mount.point().resolve("reused"));
  }

  @Test
  void recoveryOfADirectOrCrashedWriterIsNotLockedOut() throws Exception {
    run("recovery", mount.point().resolve("recovery"));
  }

  @Test
  void recoveryIsNotLockedOutIfTheLossFollowsTheCrash() throws Exception {
    recoverFromALossAfterACrash(mount.point());
  }

  /** The mount may sync before the daemon dies. Then nothing is lost, and the scene begins anew. */
  private static void recoverFromALossAfterACrash(Path point) throws Exception {
    for (int round = 0; round < ROUNDS_MAX; round++) {
      Path file = Files.createTempFile(point, "crashed", "");
      assertThatThrownBy(() -> run("crash", file)).hasMessageContaining("137");
      cluster.kill(TestCluster.storage(1));
      cluster.startStorage(1);
      cluster.ready(TestCluster.storage(1));
      if (run("recovered", file).contains("lost")) {
        return;
      }
    }
    throw new AssertionError("INCONCLUSIVE: no write was lost");
  }

  @Test
  void hiddenProgramHasCrashedIfItEndsWithALock() throws Exception {
    runHidden("");
  }

  /** Runs the scene on a mount that has a PID namespace of its own. */
  private static void runHidden(String jvmOption) throws Exception {
    Path point = Files.createTempDirectory(cluster.top(), "container");
    Path ready = Path.of(point + ".ready");
    // Private copies of other mounts would keep those alive after their unmount.
    String dropOthers =
        "findmnt -lnt fuse.lockstep,fuseblk.lockstep -o TARGET | xargs -r umount -icl; \"$@\"";
    ProcessBuilder builder =
        new ProcessBuilder("unshare", "--pid", "--fork", "--kill-child", "--mount-proc");
    builder.command().addAll(List.of("sh", "-c", dropOthers, "sh"));
    builder.command().addAll(List.of(TestCluster.launcher().toString(), "mount", VOLUME));
    builder.command().addAll(List.of(point.toString(), "--dir=" + cluster.top()));
    builder.command().addAll(List.of("--foreground", "--ready-file=" + ready));
    builder.environment().putAll(TestCluster.environment());
    builder.environment().merge("LOCKSTEP_JVM_OPTS", " " + jvmOption, String::concat);
    builder.environment().put("HOME", cluster.top().toString());
    Process container = builder.inheritIO().start();
    try {
      Await.until("the mount is ready", () -> Files.exists(ready));
      run(
          "nsenter --mount --target=" + container.pid() + " python3",
          "hidden",
          point.resolve(point.getFileName()));
    } finally {
      container.destroyForcibly().waitFor();
    }
  }

  @Test
  void mutantsThatOnlyARealKernelShowsAreCaught() throws Exception {
    cluster.plant(
        MUTANT,
        Patch.of(KernelCaches.class, "readBacks.checkStat(thread, inode(node));", "")
            .and("throw LockOut.refusal(inode(node));", "")
            .and("crashed.beforeFlush(thread, owner, handle);", ""));
    Path mutant = cluster.mount(MUTANT, VOLUME);
    try {
      assertThatThrownBy(() -> run("pages", mutant.resolve("mutant-pages")))
          .hasMessageContaining("AssertionError: old bytes");
      assertThatThrownBy(() -> run("rollback", mutant.resolve("mutant-sqlite")))
          .hasMessageContaining("AssertionError: not undone");
      assertThatThrownBy(() -> run("recovery", mutant.resolve("mutant-recovery")))
          .hasMessageContaining("AssertionError: crash");
      cluster.checkPlanted(MUTANT);
    } finally {
      cluster.stop(MUTANT);
    }
  }

  @Test
  void mutantsOfTheRuleForCrashesAreCaught() throws Exception {
    Patch patch =
        Patch.of(
                "io.lockstep.fs.kernel.CrashedWriters",
                "file.content().setSparesLaterOpens(true);",
                "")
            .and("haveCrashed(files.openToReadAndWrite(file.inode()))", "true")
            .and("locks.mayHold(file.inode(), owner)", "false");
    cluster.plant(MUTANT, patch);
    Path mutant = cluster.mount(MUTANT, VOLUME);
    try {
      assertThatThrownBy(() -> recoverFromALossAfterACrash(mutant))
          .hasMessageContaining("AssertionError: locked out");
      assertThatThrownBy(() -> run("recovery", mutant.resolve("mutant-shared")))
          .hasMessageContaining("AssertionError: another process lives");
      cluster.checkPlanted(MUTANT);
    } finally {
      cluster.stop(MUTANT);
    }
    assertThatThrownBy(() -> runHidden(patch.jvmOption(cluster.top())))
        .hasMessageContaining("AssertionError: lock");
  }

  /** Outside the soak, UnreportedLossTest and FstabIT show the two halves of this. */
  @Test
  @Tag("soak")
  void umountFailsForALossUnlessItsFileIsDeleted() throws Exception {
    Path point = cluster.mount("mount-b", VOLUME);
    run("lose", point.resolve("deleted"));
    Files.delete(point.resolve("deleted"));
    assertThat(umount(point).exitCode()).isZero();

    cluster.mount("mount-b", VOLUME);
    run("lose", point.resolve("kept"));
    Said said = umount(point);
    assertThat(said.exitCode()).isOne();
    assertThat(said.err()).contains("may be lost");
  }

  private static Said umount(Path point) throws Exception {
    return TestCluster.run(Map.of(), List.of("umount", point.toString()));
  }

  @Test
  @Tag("soak")
  void emptiedFileWorksAgain() throws Exception {
    run("emptied", mount.point().resolve("emptied"));
  }

  @Test
  void closedFileIsLockedOutThroughAnUpgradeUntilTheCureOfDoctor() throws Exception {
    Path file = Files.createDirectory(mount.point().resolve("data base")).resolve("it's lost");
    run("lose", file);
    mount.upgrade(() -> () -> true);
    run("locked", file);

    Await.until("doctor names the file", () -> doctor().contains(file.toString()));
    String cure =
        doctor().lines().filter(line -> line.contains("fails once: ")).findAny().orElseThrow();
    List<String> typed = List.of("sh", "-c", cure.replaceFirst(".*fails once: ", ""));
    assertThat(TestCluster.runProgram(Map.of(), typed).exitCode()).isOne();

    assertThat(doctor()).doesNotContain("lost writes");
    run("free", file);
  }
}
