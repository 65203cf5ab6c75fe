package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.rows.DamageNote;
import io.lockstep.storage.rows.DamagedDatabase;
import io.lockstep.storage.rows.RowStore;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what becomes of a daemon with a damaged database (P36). */
@Tag("long")
class DamagedDatabaseTest {
  /** The directories whose database reports damage. */
  private final Set<Path> rotten = new HashSet<>();

  /** Those of them in which the damage fails each scan. */
  private final Set<Path> unlistable = new HashSet<>();

  private Path starting;

  private record Rotting(RowStore rows, BooleanSupplier isRotten, BooleanSupplier failsScans)
      implements RowStore {
    @Override
    public String damage() {
      return isRotten.getAsBoolean() ? "a bad block" : "";
    }

    @Override
    public Batch newBatch() {
      return rows.newBatch();
    }

    @Override
    public void write(Batch batch, boolean sync) throws IOException {
      rows.write(batch, sync);
    }

    @Override
    public byte[] get(byte[] key) throws IOException {
      return rows.get(key);
    }

    @Override
    public void scan(byte[] from, byte[] to, Visitor visitor) throws IOException, Outcome {
      if (failsScans.getAsBoolean()) {
        throw new DamagedDatabase("a bad block");
      }
      rows.scan(from, to, visitor);
    }

    @Override
    public void close() {
      rows.close();
    }
  }

  /** Simulated rows are no files, so this empties them when their directory has gone. */
  private RowStore open(RowStore rows) {
    Path root = starting;
    if (!Files.exists(root.resolve("db"))) {
      try (RowStore.Batch all = rows.newBatch()) {
        all.deleteRange(new byte[1], new byte[] {-1});
        rows.write(all, true);
        Files.createDirectory(root.resolve("db"));
        rotten.remove(root);
        unlistable.remove(root);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    return new Rotting(rows, () -> rotten.contains(root), () -> unlistable.contains(root));
  }

  private RollbackCase withFile(int replicas) {
    RollbackCase it =
        new RollbackCase(
            replicas,
            Variants.production().withDirectory(root -> starting = root).withRows(this::open));
    it.write("file", "kept");
    it.pass(15);
    return it;
  }

  private void rot(RollbackCase it, int number) {
    rotten.add(it.storage(number).disk().root());
  }

  private static void startDamaged(StorageNode node) {
    node.kill(false);
    try {
      new DamageNote(node.disk().root().resolve("db")).write("a bad log");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    node.start();
  }

  /** Lets time pass, in which these daemons begin a new run whenever one ends. */
  private static void run(RollbackCase it, int... numbers) {
    for (int second = 0; second < 20; second++) {
      it.pass(1);
      for (int number : numbers) {
        if (!it.storage(number).host().isUp()) {
          it.storage(number).disk().cutAfter(-1);
          it.storage(number).start();
        }
      }
    }
  }

  private static void assertRebuilt(RollbackCase it, int number) {
    it.awaitWhole();
    assertThat(it.objects(number, "replicas")).containsExactly("kept");
    assertThat(it.objects(number, "quarantine")).containsExactly("kept");
    assertThat(it.events()).contains("disk-damaged");
  }

  @Test
  void twoDaemonsAreRebuiltFromTheThird() {
    try (RollbackCase it = withFile(3)) {
      rot(it, 1);
      startDamaged(it.storage(2));
      run(it, 1, 2);
      run(it, 1, 2);
      assertRebuilt(it, 1);
      assertRebuilt(it, 2);
      it.write("file", "newer");
    }
  }

  /** Returns the number of the daemon that has ended its run. The other one serves. */
  private int rotTwoAtOnce(RollbackCase it) {
    rot(it, 1);
    rot(it, 2);
    run(it);
    assertThat(List.of(it.storage(1), it.storage(2)))
        .as("the daemons that still serve")
        .filteredOn(node -> node.host().isUp())
        .hasSize(1);
    it.write("file", "kept");
    return it.storage(1).host().isUp() ? 2 : 1;
  }

  @Test
  void secondOfTwoDamagedDaemonsWaitsUntilTheFirstIsRebuilt() {
    try (RollbackCase it = withFile(3)) {
      rotTwoAtOnce(it);
      it.cluster
          .time()
          .watch(() -> assertThat(it.cluster.masters().config().isWritable()).isTrue());
      run(it, 1, 2);
      run(it, 1, 2);
      assertRebuilt(it, 1);
      assertRebuilt(it, 2);
    }
  }

  @Test
  void nextLeaderKeepsTheSecondDaemonWaiting() {
    try (RollbackCase it = withFile(3)) {
      int second = 3 - rotTwoAtOnce(it);
      MasterNode master = it.cluster.masters().nodes().get(0);
      master.host().crash();
      master.start();
      run(it);
      assertThat(it.storage(second).host().isUp()).isTrue();
    }
  }

  /** Each heal needs a listing from every member in step, so each would wait for the other. */
  @Test
  void secondDaemonDoesNotWaitForARebuildThatItBlocks() {
    try (RollbackCase it = withFile(3)) {
      int second = 3 - rotTwoAtOnce(it);
      unlistable.add(it.storage(second).disk().root());
      run(it, 1, 2);
      run(it, 1, 2);
      assertRebuilt(it, 1);
      assertRebuilt(it, 2);
    }
  }

  @Test
  void daemonThatIsOutOfStepStillWaitsForASoundCopy() {
    try (RollbackCase it = withFile(3)) {
      it.storage(1).kill(false);
      it.write("file", "kept");
      List<StorageNode> others = List.of(it.storage(2), it.storage(3));
      others.forEach(node -> node.kill(true));
      it.pass(5);
      startDamaged(it.storage(1));
      run(it, 1);
      assertThat(it.objects(1, "quarantine")).isEmpty();
      others.forEach(StorageNode::start);
      run(it, 1);
      assertRebuilt(it, 1);
    }
  }

  /** The backup says that all three are in step. */
  @Test
  void restoreDoesNotTakeAStaleMemberForASoundCopy() {
    try (RollbackCase it = withFile(3)) {
      Runnable restore = it.cluster.masters().backUp();
      it.storage(3).kill(false);
      it.write("file", "kept");
      it.unmount();
      it.storage(2).kill(false);
      it.cluster.masters().nodes().get(0).host().crash();
      restore.run();
      it.storage(3).start();
      startDamaged(it.storage(1));
      run(it, 1);
      assertThat(it.objects(1, "quarantine")).isEmpty();

      it.storage(2).start();
      run(it, 1);
      it.giveUp(it.storage(1));
      run(it, 1);
      it.mountAgain();
      assertThat(it.read("file")).isEqualTo("kept");
    }
  }

  @Test
  void lastCopyServesWhileItCanAndIsNeverGivenUp() {
    try (RollbackCase it = withFile(1)) {
      rot(it, 1);
      run(it);
      assertThat(it.storage(1).host().isUp()).isTrue();
      assertThat(it.read("file")).isEqualTo("kept");
      it.unmount();
      startDamaged(it.storage(1));
      run(it, 1);
      assertThat(it.accept().getMessage()).contains("damaged database");
      assertThat(it.objects(1, "replicas")).containsExactly("kept");
    }
  }

  @Test
  void lastCopyOfOneSetStaysOutOfTheOthers() {
    try (RollbackCase it = withFile(3)) {
      CreateVolume.Builder lone = CreateVolume.newBuilder().setName("lone").setReplicas(1);
      assertThat(Replies.code(it.ask(Request.newBuilder().setCreateVolume(lone))))
          .isEqualTo(ErrorCode.OK);
      StorageNode node =
          it.cluster.storages().stream()
              .filter(each -> each.daemon().report().replicas().size() > 1)
              .findFirst()
              .orElseThrow();
      rotten.add(node.disk().root());
      run(it);
      long epoch = it.cluster.masters().config().epoch();
      it.pass(70);
      assertThat(node.host().isUp()).isTrue();
      assertThat(it.cluster.masters().config().epoch()).isEqualTo(epoch);
      assertThat(it.cluster.masters().config().memberOn(node.id()).mode())
          .isEqualTo(MemberMode.ERR);
      it.write("file", "newer");
    }
  }

  @Test
  void rebuildWaitsWhileItWouldStopWrites() {
    try (RollbackCase it = withFile(3)) {
      it.storage(3).kill(false);
      it.pass(5);
      rot(it, 1);
      run(it);
      it.write("missed", "x".repeat(100_000));
      it.storage(3).disk().capacity(50_000);
      it.storage(3).start();
      run(it);
      assertThat(it.storage(1).host().isUp()).as("serves while the third cannot heal").isTrue();
      it.remove("missed");
      it.pass(20);
      it.storage(3).disk().heal();
      it.pass(70);
      run(it, 1, 3);
      assertRebuilt(it, 1);
    }
  }

  @Test
  void powerMayFailAtEachStepIntoQuarantine() {
    for (int operations = 0; operations < 24; operations++) {
      try (RollbackCase it = withFile(2)) {
        startDamaged(it.storage(1));
        it.storage(1).disk().cutAfter(operations);
        run(it, 1);
        assertRebuilt(it, 1);
      }
    }
  }

  @Test
  void diskThatIsOverHalfFullIsRebuilt() throws IOException {
    try (RollbackCase it = withFile(3)) {
      for (int i = 0; i < 10; i++) {
        it.write("large" + i, "x".repeat(500_000));
      }
      it.pass(15);
      FileStore disk = Files.getFileStore(it.storage(1).disk().root());
      long reserveBytes = 1 << 20;
      it.storage(1)
          .disk()
          .capacity((disk.getTotalSpace() - disk.getUsableSpace()) * 7 / 4 + reserveBytes);
      rot(it, 1);
      run(it, 1);
      it.awaitWhole();
      assertThat(it.objects(1, "replicas")).hasSize(11);
      assertThat(it.objects(1, "quarantine")).hasSizeBetween(2, 10);
    }
  }

  @Test
  void givingUpWithoutASoundCopyIsCaught() {
    Patch.of("io.lockstep.metadata.catalogue.CopyJudge", "if (damaged &&", "if (false &&")
        .assertCaughtBy(
            () -> new DamagedDatabaseTest().daemonThatIsOutOfStepStillWaitsForASoundCopy());
  }

  @Test
  void endingTheRunOfALastCopyIsCaught() {
    Patch.of(
            "io.lockstep.metadata.sets.TrustTable",
            "damaged,failing closed,open * none,heard,whole WAIT",
            "damaged closed,open * none,heard,whole WAIT\n"
                + "          failing closed,open * none,heard,whole QUARANTINE")
        .assertCaughtBy(
            () -> new DamagedDatabaseTest().lastCopyServesWhileItCanAndIsNeverGivenUp());
  }

  @Test
  void endingARunThatTheLogStillCountsOnIsCaught() {
    Patch.of("io.lockstep.metadata.server.sets.OldCopies", ": takesWrites(set, daemon)", ": false")
        .assertCaughtBy(
            () -> new DamagedDatabaseTest().secondOfTwoDamagedDaemonsWaitsUntilTheFirstIsRebuilt());
  }

  @Test
  void waitingForABlockedRebuildIsCaught() {
    Patch.of("io.lockstep.metadata.catalogue.CopyJudge", "row.getUnlistable()", "false")
        .assertCaughtBy(
            () -> new DamagedDatabaseTest().secondDaemonDoesNotWaitForARebuildThatItBlocks());
  }

  @Test
  void makingNoRoomIsCaught() {
    Patch.of("io.lockstep.storage.server.replicas.RebuildRoom", "bytes > 0", "false")
        .assertCaughtBy(() -> new DamagedDatabaseTest().diskThatIsOverHalfFullIsRebuilt());
  }
}
