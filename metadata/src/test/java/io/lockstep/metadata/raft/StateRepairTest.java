package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Injury;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.Calls;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.RemoveMaster;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Masters with real logs and stores replace a damaged or outvoted state (P38). */
@Tag("long")
@Execution(ExecutionMode.CONCURRENT)
class StateRepairTest {
  private RealMasters masters;

  @BeforeEach
  void open() throws IOException {
    masters = new RealMasters(1000);
  }

  @AfterEach
  void close() throws IOException {
    masters.close();
  }

  private Path store(String master, String kind) throws IOException {
    return TestMaster.file(masters.path(master).resolve("state"), kind);
  }

  private void flip(String master, String store, String file) throws IOException {
    new Injury(TestMaster.file(store(master, store), file), Injury.Kind.FLIPPED, 12)
        .apply(masters.path(master));
  }

  private void checkpoint(String master) throws Outcome {
    CheckpointSource.open(
        masters.peer(master), masters.get(master).appliedIndex(), Await.DEADLINE_NS);
  }

  private void mend(String master, String... others) throws IOException {
    masters.stopped.remove(master);
    try (MasterDirectory directory = MasterDirectory.open(masters.path(master), 0, master)) {
      assertThatThrownBy(() -> StateRepair.verify(directory)).isInstanceOf(MasterDamage.class);
      StateRepair.mend(directory, masters::peer, List.of(others));
      StateRepair.verify(directory);
    }
  }

  /** These logs are whole, so a master would need no other one. */
  private void mendFrom(String master, String other) throws IOException {
    StateRepair.markOutvoted(masters.path(master).resolve("state"));
    mend(master, other);
  }

  private void assertAllAgree(long number) {
    masters.write(number);
    masters.awaitEqual();
    for (String name : List.of("m2", "m3")) {
      assertThat(masters.read(name)).isEqualTo(number);
      assertThat(masters.get(name).group().getDigests(0))
          .isEqualTo(masters.get("m1").group().getDigests(0));
    }
    assertThat(masters.stopped).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"live,MANIFEST", "checkpoint,MANIFEST", "live,.sst"})
  void onlyMasterLosesNothingWhileItsLogContinuesASoundStore(String store, String file)
      throws Exception {
    masters.found(FeatureLevel.HIGHEST);
    if (store.equals("checkpoint")) {
      // The checkpoint then deletes the first file of the log, so only the live store will do.
      masters.stop("m1");
      masters.start("m1");
      masters.write(1);
    }
    checkpoint("m1");
    masters.write(2);
    masters.stop("m1");
    flip("m1", store, file);

    mend("m1");
    masters.start("m1");

    assertThat(masters.read(masters.leader())).isEqualTo(2);
    assertThat(TestMaster.file(masters.path("m1"), "damaged-").resolve("live"))
        .isNotEmptyDirectory();
  }

  @Test
  void ownCheckpointComesBeforeOtherMastersAndTheLiveStore() throws Exception {
    masters.found(FeatureLevel.HIGHEST);
    checkpoint("m1");
    masters.write(2);
    masters.stop("m1");
    Path checkpoint = store("m1", "checkpoint");

    try (MasterDirectory directory = MasterDirectory.open(masters.path("m1"), 0, "")) {
      StateRepair.mend(
          directory,
          address -> {
            throw new AssertionError("asks " + address);
          },
          List.of("m2"));
      assertThat(DurableFiles.list(directory.state())).containsExactly(checkpoint);
    }
  }

  @Test
  void onlyMasterWithoutASoundStoreKeepsWhatItHas() throws Exception {
    masters.found(FeatureLevel.HIGHEST);
    masters.stop("m1");
    masters.start("m1");
    masters.write(2);
    checkpoint("m1");
    masters.write(3);
    masters.stop("m1");
    flip("m1", "checkpoint", ".sst");
    List<Path> files = Injury.files(masters.path("m1"));

    assertThatThrownBy(() -> mend("m1")).hasMessageContainingAll(".sst", "metadata restore BACKUP");

    assertThat(Injury.files(masters.path("m1"))).isEqualTo(files);
  }

  @Test
  void damagedMasterStopsAndTakesACheckpointBeyondItsLog() throws Exception {
    masters.found(FeatureLevel.HIGHEST, "m2", "m3");
    checkpoint("m3");
    flip("m3", "live", ".sst");
    Await.until("m3 stops", () -> masters.stopped.containsKey("m3"));
    masters.stop("m3");
    masters.write(2);
    masters.write(3);
    checkpoint("m1");
    Path vote =
        TestMaster.file(masters.path("m3").resolve("raft"), "-").resolve("current/raft-meta");
    String voted = Files.readString(vote);

    mendFrom("m3", "m1");

    assertThat(vote).hasContent(voted);
    masters.start("m3");
    assertAllAgree(4);
  }

  @Test
  void masterWithAHoleThatPassesItsOwnChecksIsOutvoted() throws Exception {
    masters.found(FeatureLevel.FOURTH, "m2", "m3");
    masters.stop("m3");
    try (RocksKvStore store = RocksKvStore.open(store("m3", "live"));
        KvStore.Batch batch = store.begin()) {
      batch.delete(Keys.of((byte) 0x8e));
      batch.commit();
    }
    masters.start("m3");
    masters.log(
        LogOperation.newBuilder()
            .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.FIFTH)));
    masters.beginTerm();

    Await.until("m3 stops", () -> masters.stopped.containsKey("m3"));
    assertThat(masters.get("m3").group().getDiffersFromList()).containsExactly("m1", "m2");
    masters.stop("m3");
    assertThatThrownBy(() -> masters.start("m3")).hasMessageContaining("differs");
    assertThatThrownBy(() -> mend("m3", "absent"))
        .hasMessageContaining("no other master has given");

    mend("m3", "absent", "m2");
    masters.start("m3");
    assertThat(masters.read("m3")).isEqualTo(1);
    assertAllAgree(2);
  }

  @Test
  void checkpointDoesNotSkipAChangeOfTheMasters() throws Exception {
    masters.found(FeatureLevel.HIGHEST, "m2", "m3");
    masters.stop("m3");
    flip("m3", "live", "MANIFEST");
    Request remove =
        Request.newBuilder().setRemoveMaster(RemoveMaster.newBuilder().setMaster("m3")).build();
    String leader = masters.leader();
    Calls.await(masters.peer(leader), remove, Await.DEADLINE_NS);
    masters.write(2);

    assertThatThrownBy(() -> mendFrom("m3", leader))
        .isInstanceOf(MasterDamage.class)
        .hasMessageContaining("masters have changed");
  }

  @Test
  void checkpointCoversNoEntriesThatWereNeverCommitted() throws Exception {
    masters.found(FeatureLevel.HIGHEST, "m2", "m3");
    long lastIndex = masters.get("m1").appliedIndex() + 8;
    masters.stopped.putAll(Map.of("m2", "cut off", "m3", "cut off"));
    for (int entry = 0; entry < 8; entry++) {
      masters
          .get("m1")
          .propose(
              LogEntry.newBuilder().setVersion(1).build(),
              new ReplicatedLog.Handler() {
                @Override
                public void onExecuted(List<Reply> replies) {}

                @Override
                public void onFailed(ErrorCode code, String message) {}
              });
    }
    Await.until("m1 gives up the lead", () -> !masters.get("m1").leads());
    masters.stop("m1");
    masters.stopped.clear();
    masters.write(2);
    String leader = masters.leader();
    checkpoint(leader);
    LongStream.range(3, 13).forEach(masters::write);
    flip("m1", "live", "MANIFEST");

    mendFrom("m1", leader);

    assertThat(LastEntry.of(store("m1", "checkpoint")).getIndex()).isGreaterThan(lastIndex);
    masters.start("m1");
    assertAllAgree(13);
  }

  @Test
  void logContinuesNoStateOfAnotherTermNorOneBeyondItsEnds() {
    LogOutline log = new LogOutline(new TreeMap<>(Map.of(10L, 2L)), 12);

    assertThat(LongStream.range(7, 15).filter(index -> log.continues(TermIndex.valueOf(2, index))))
        .containsExactly(9L, 10L, 11L, 12L);
    assertThat(log.continues(TermIndex.valueOf(3, 11))).isFalse();
  }
}
