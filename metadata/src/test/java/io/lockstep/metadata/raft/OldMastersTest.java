package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Build;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.metadata.store.Replacement;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.LogStamp;
import io.lockstep.wire.message.NoteStamps;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Ratis meets old copies of its directories (P30). */
@Tag("long")
class OldMastersTest {
  private static final long KEEPS_LOG = RaftOptions.SNAPSHOT_ENTRIES;
  private static final String RAFT = "io.lockstep.metadata.raft.";

  @Test
  void followerGetsTheEntriesAgainThatItHadConfirmed() throws IOException {
    try (RealMasters masters = new RealMasters(KEEPS_LOG)) {
      masters.found(FeatureLevel.HIGHEST, "m2");
      rollBackAndCatchUp(masters, "m2");
      assertThat(masters.get("m2").group().getLogStart()).as("it needs no checkpoint").isZero();
    }
  }

  @Test
  @Tag("soak")
  void eachOfThreeCatchesUpFromAnOldCopy() throws IOException {
    for (long snapshotEntries : List.of(KEEPS_LOG, 1L)) {
      try (RealMasters masters = new RealMasters(snapshotEntries)) {
        masters.found(FeatureLevel.HIGHEST, "m2", "m3");
        // The first one leads, and its copy lacks the next term.
        for (String name : List.of("m1", "m2", "m3")) {
          rollBackAndCatchUp(masters, name);
        }
      }
    }
  }

  private static void rollBackAndCatchUp(RealMasters masters, String name) throws IOException {
    masters.stop(name);
    masters.copy(name);
    masters.start(name);
    masters.beginTerm();
    masters.write(2);
    masters.write(3);
    masters.awaitEqual();
    masters.stop(name);
    masters.goBack(name);
    masters.start(name);
    masters.awaitEqual();
    assertThat(masters.read(name)).isEqualTo(3);
    assertThat(masters.stopped).isEmpty();
  }

  /** Both histories have the same terms at the same indexes, so Raft sees no difference. */
  @Test
  void masterStopsBeforeItFollowsAnotherHistory() throws IOException {
    fork(FeatureLevel.HIGHEST, KEEPS_LOG, 1);
  }

  @Test
  void masterInstallsNoCheckpointOfAnotherHistory() throws IOException {
    fork(FeatureLevel.HIGHEST, 1, 4);
  }

  @Test
  void executedEntriesAreNotCutOffEvenWithoutALineage() throws IOException {
    fork(FeatureLevel.THIRD, KEEPS_LOG, 2);
  }

  /** Only m1 has a vote, so it forks the log without an election. */
  private static void fork(int level, long snapshotEntries, int terms) throws IOException {
    try (RealMasters masters = new RealMasters(snapshotEntries)) {
      masters.found(level, "m2");
      masters.stop("m1");
      masters.copy("m1");
      masters.start("m1");
      masters.beginTerm();
      masters.write(2);
      masters.awaitEqual();
      masters.stop("m1", "m2");
      masters.goBack("m1");
      masters.start("m1");
      masters.beginTerm();
      for (int term = 1; term < terms; term++) {
        masters.stop("m1");
        masters.start("m1");
        masters.beginTerm();
      }
      masters.write(3);
      masters.write(3);
      masters.start("m2");
      Await.until("m2 decides", () -> !masters.stopped.isEmpty() || masters.read("m2") == 3);
      assertThat(masters.stopped.get("m2")).contains("metadata restore " + masters.path("m2"));

      masters.stop("m1", "m2");
      DurableFiles.deleteTree(masters.path("m1"));
      try (MasterDirectory kept = MasterDirectory.open(masters.path("m2"), 0, "")) {
        Restore.of(kept, index -> {})
            .run(masters.path("m1"), "", false, Instant.now(), bytes -> {});
      }
      masters.start("m1");
      assertThat(masters.read(masters.leader())).isEqualTo(2);
    }
  }

  @Test
  void onlyMasterNeverStartsAgainOnceADaemonHasSeenMore() throws IOException {
    try (RealMasters masters = new RealMasters(KEEPS_LOG)) {
      masters.found(FeatureLevel.HIGHEST);
      masters.log(
          LogOperation.newBuilder()
              .setRegisterDaemon(
                  DaemonRecord.newBuilder()
                      .setDaemon(Convert.message(new UUID(1, 1)))
                      .setAddress("daemon")
                      .setVersion(Build.current("test").text())));
      long last = masters.get("m1").appliedIndex();
      masters.stop("m1");
      masters.heard = LogStamp.newBuilder().setIndex(last + 5).build();
      assertThatThrownBy(() -> masters.start("m1")).isInstanceOf(OldLog.class);
      masters.stop("m1");
      masters.heard = null;
      assertThatThrownBy(() -> masters.start("m1")).isInstanceOf(OldLog.class);
    }
  }

  @Test
  void startOfAnOldCopyDoesNotMakeItLookNewer() throws IOException {
    try (RealMasters masters = new RealMasters(KEEPS_LOG)) {
      masters.found(FeatureLevel.HIGHEST);
      Instant before = Instant.now().minusMillis(1);
      masters.log(
          LogOperation.newBuilder().setNoteStamps(NoteStamps.newBuilder().setAdvance(true)));
      masters.stop("m1");
      Instant stopped = Instant.now();
      masters.start("m1");
      masters.beginTerm();
      masters.stop("m1");
      try (MasterDirectory own = MasterDirectory.open(masters.path("m1"), 0, "")) {
        Restore restore = Restore.of(own, index -> {});
        restore.replace(own, Instant.now());
        assertThat(restore.taken()).isBetween(before, stopped);
      }
    }
  }

  /** The store is not synced, so a power cut can take it back. */
  @Test
  void restoreInPlaceTakesAllOfTheLogAndKeepsTheFormerDirectory() throws IOException {
    try (RealMasters masters = new RealMasters(KEEPS_LOG)) {
      Path data = masters.path("m1");
      masters.found(FeatureLevel.HIGHEST);
      masters.stop("m1");
      masters.copy("m1/state");
      masters.start("m1");
      masters.write(2);
      masters.stop("m1");
      masters.goBack("m1/state");
      List<Long> damaged = new ArrayList<>();
      try (MasterDirectory own = MasterDirectory.open(data, 0, "")) {
        Path aside = Restore.of(own, damaged::add).replace(own, Instant.now());
        assertThat(MasterDirectory.clusterOf(aside)).isEqualTo(7);
        assertThat(damaged).isEmpty();

        // As if the command had been killed between its moves.
        Files.delete(data.resolve("identity"));
        Files.move(own.state(), data.resolve("restoring"));
        Files.move(aside.resolve("raft"), own.raft());
      }
      assertThatThrownBy(() -> masters.start("m1")).hasMessageContaining("was interrupted");
      Replacement.maybeFinish(data);
      assertThat(data.resolve("before-restore-1/raft")).isNotEmptyDirectory();
      masters.start("m1");
      assertThat(masters.read(masters.leader())).isEqualTo(2);
    }
  }

  @ParameterizedTest
  @Execution(ExecutionMode.CONCURRENT)
  @CsvSource(
      delimiter = '|',
      value = {
        "PeerAppender|forgetMatch();|followerGetsTheEntriesAgainThatItHadConfirmed",
        "PeerTransport|guard.check(asked.head());|masterStopsBeforeItFollowsAnotherHistory",
        "LogGuard|obey(Verdict.FORKED, head);|executedEntriesAreNotCutOffEvenWithoutALineage",
        "MasterRaft|directory.markOld();|onlyMasterNeverStartsAgainOnceADaemonHasSeenMore",
        "StoppedLog|execute(entry);|restoreInPlaceTakesAllOfTheLogAndKeepsTheFormerDirectory"
      })
  void missingStatementIsCaught(String type, String statement, String test, @TempDir Path directory)
      throws IOException {
    Patch patch = Patch.of(RAFT + type, statement, "");
    // A follower that never catches up shows only at the deadline.
    RatisMutant.assertCaught(patch, getClass(), test, directory, "-Dtest.deadlineSeconds=40");
  }

  @Test
  @Tag("soak")
  void missingGuardIsAlsoCaughtByAnInstall(@TempDir Path directory) throws IOException {
    missingStatementIsCaught(
        "PeerTransport",
        "guard.check(asked.head());",
        "masterInstallsNoCheckpointOfAnotherHistory",
        directory);
  }
}
