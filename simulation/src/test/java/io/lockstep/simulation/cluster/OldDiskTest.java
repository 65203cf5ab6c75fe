package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.StampTable;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the storage daemons' half of P30. */
class OldDiskTest {
  /** What docs/rollbacks.md promises. */
  private static final int WINDOW_SECONDS = 5;

  /** Returns a copy of the first disk, after which a file was changed, one made and one deleted. */
  private static SimDisk.Image copyAndGoOn(RollbackCase it) {
    it.write("changed", "old");
    it.write("deleted", "deleted");
    it.pass(8);
    SimDisk.Image copy = it.copy(1);
    it.write("changed", "newer");
    it.write("made", "made");
    it.remove("deleted");
    it.pass(15);
    return copy;
  }

  @Test
  void oldCopyIsHealedInFullEachTimeThatItReturns() {
    try (RollbackCase it = new RollbackCase(3)) {
      SimDisk.Image copy = copyAndGoOn(it);
      for (int round = 0; round < 2; round++) {
        it.startFrom(1, copy);
        it.awaitWhole();

        assertThat(it.objects(1, "replicas")).containsExactly("made", "newer");
        assertThat(it.objects(1, "quarantine")).containsExactly("deleted");
      }
      assertThat(it.events()).contains("disk-rolled-back");
    }
  }

  /** Without tallies (P55), only the stamp can tell. */
  @Test
  void oldCopyIsKnownAtTheSixthLevel() {
    try (RollbackCase it =
        new RollbackCase(3, Variants.production().withFirstLevel(FeatureLevel.SIXTH))) {
      it.startFrom(1, copyAndGoOn(it));
      it.awaitWhole();

      assertThat(it.objects(1, "replicas")).containsExactly("made", "newer");
      assertThat(it.storage(1).disk().rowKeys()).as("a tally").noneMatch(key -> key[0] == 'Z');
    }
  }

  @Test
  void copyOfFiveSecondsIsKnownThoughTheLeaderDiesWithIt() {
    try (RollbackCase it = new RollbackCase(3)) {
      for (int round = 0; round < 3; round++) {
        it.write("file", "before " + round);
        it.pass(3 + round);
        SimDisk.Image copy = it.copy(1);
        it.write("file", "behind " + round);
        it.pass(WINDOW_SECONDS);
        MasterNode master = it.cluster.masters().nodes().get(0);
        master.host().crash();
        master.start();
        it.startFrom(1, copy);
        it.awaitWhole();

        assertThat(it.objects(1, "replicas")).containsExactly("behind " + round);
      }
    }
  }

  @Test
  void copyFromBeforeTheLastStartIsKnownAtOnce() {
    try (RollbackCase it = new RollbackCase(3)) {
      it.write("file", "old");
      it.pass(3);
      SimDisk.Image copy = it.copy(1);
      it.startFrom(1, copy);
      it.awaitWhole();
      it.write("file", "new");
      it.startFrom(1, copy);
      it.awaitWhole();

      assertThat(it.objects(1, "replicas")).containsExactly("new");
    }
  }

  @Test
  @Tag("long")
  void copyThatIsOlderThanTheLineageGoesToQuarantine() {
    try (RollbackCase it = new RollbackCase(2)) {
      SimDisk.Image copy = copyAndGoOn(it);
      it.unmount();
      MasterNode master = it.cluster.masters().nodes().get(0);
      for (int term = 0; term < 65; term++) {
        master.host().crash();
        master.start();
        it.awaitWhole();
        it.pass(1);
      }

      it.startFrom(1, copy);
      it.awaitWhole();

      assertThat(it.objects(1, "quarantine")).containsExactly("deleted", "old");
    }
  }

  /** The simulator cannot copy a process, so the test tells the leader of the later run. */
  @Test
  void daemonThatIsResumedWithItsMemoryEndsAndHealsAtItsNextStart() {
    try (RollbackCase it = new RollbackCase(3)) {
      it.write("file", "old");
      StorageNode node = it.storage(1);

      DaemonRecord known = it.cluster.masters().catalogue(catalogue -> catalogue.daemon(node.id()));
      RegisterDaemon.Builder later =
          RegisterDaemon.newBuilder()
              .setDaemon(known.getDaemon())
              .setIncarnation(known.getIncarnation() + 1)
              .setAddress(known.getAddress())
              .setVersion(known.getVersion());
      later
          .getMemoryBuilder()
          .getOwnBuilder()
          .setIncarnation(later.getIncarnation())
          .setStartedNs(1)
          .setStamp(it.cluster.masters().read(state -> new StampTable(state).number()));
      SimNetwork.Who run =
          new SimNetwork.Who(
              node.host(),
              Role.STORAGE,
              () -> 0,
              node.id(),
              later.getIncarnation(),
              (address, push) -> {});
      it.cluster
          .network()
          .peers(run)
          .peer(it.cluster.masters().leaderAddress())
          .call(
              Request.newBuilder().setRegisterDaemon(later).build(),
              TimeUnit.SECONDS.toNanos(5),
              (reply, payload) -> payload.release());

      it.cluster.await("the daemon to end", 10, () -> !node.host().isUp());
      it.write("file", "new");
      node.start();
      it.awaitWhole();

      assertThat(node.daemon().isOldCopy()).isTrue();
      assertThat(it.objects(1, "replicas")).containsExactly("new");
    }
  }

  @Test
  void restartsAndPowerCutsAreNoRollbacks() {
    try (RollbackCase it = new RollbackCase(3)) {
      for (int operations = 0; operations < 8; operations++) {
        it.storage(1).disk().cutAfter(operations);
        it.cluster.await("a power cut", 10, () -> !it.storage(1).host().isUp());
        it.storage(1).start();
        it.awaitWhole();
        it.pass(3);

        assertThat(it.storage(1).daemon().isOldCopy()).isFalse();
      }
    }
  }

  @Test
  void lastCopyWaitsUntouchedAndTheTrueDiskCanReturn() {
    try (RollbackCase it = new RollbackCase(1)) {
      SimDisk.Image latest = it.startFrom(1, copyAndGoOn(it));
      it.pass(30);
      assertThat(it.storage(1).daemon().isRegistered()).isFalse();
      assertThat(it.objects(1, "replicas")).containsExactly("deleted", "old");

      it.startFrom(1, latest);
      it.awaitWhole();

      assertThat(it.read("changed")).isEqualTo("newer");
    }
  }

  @Test
  void acceptedCopyGivesTheFilesItsSizes() {
    try (RollbackCase it = new RollbackCase(1)) {
      for (int round = 0; round < 2; round++) {
        it.write("deleted", "");
        long deleted = it.inode("deleted");
        it.startFrom(1, copyAndGoOn(it));
        it.pass(5);
        assertThat(it.accept().getMessage()).contains("is mounted");
        it.unmount();

        assertThat(Replies.code(it.accept())).isEqualTo(ErrorCode.OK);
        it.awaitWhole();
        it.mountAgain();

        assertThat(it.read("changed")).isEqualTo("old");
        assertThat(it.cluster.masters().inodeInRoot("made")).isEmpty();
        assertThat(it.events()).contains("files-lost");
        assertThat(it.read(deleted)).isEqualTo("deleted");
      }
    }
  }

  @Test
  void olderCopyThanTheAcceptedOneNeedsAnotherOrder() {
    try (RollbackCase it = new RollbackCase(1)) {
      SimDisk.Image older = copyAndGoOn(it);
      SimDisk.Image accepted = it.copy(1);
      it.write("changed", "newest");
      it.pass(WINDOW_SECONDS);
      it.unmount();
      it.startFrom(1, accepted);
      it.pass(5);
      assertThat(Replies.code(it.accept())).isEqualTo(ErrorCode.OK);

      it.startFrom(1, older);
      it.pass(30);
      assertThat(it.storage(1).daemon().isRegistered()).isFalse();

      assertThat(Replies.code(it.accept())).isEqualTo(ErrorCode.OK);
      it.awaitWhole();
      it.mountAgain();
      assertThat(it.read("changed")).isEqualTo("old");
    }
  }

  @Test
  void acceptedCopyNamesTheFileWhoseHealHadNotEnded() {
    try (RollbackCase it = new RollbackCase(3)) {
      it.write("file", "old");
      long inode = it.inode("file");
      it.pass(3);
      it.storage(3).kill(false);
      it.write("file", "newer");
      it.unmount();
      it.storage(3).start();
      it.cluster.await(
          "a half healed copy", 20, () -> it.objects(3, "replicas").contains("old\0\0"));
      List<StorageNode> lost = List.of(it.storage(1), it.storage(2));
      lost.forEach(node -> node.kill(true));
      it.pass(30);
      lost.forEach(it::giveUp);

      assertThat(Replies.code(it.accept())).isEqualTo(ErrorCode.OK);
      it.pass(30);

      assertThat(it.events()).contains("file-half-healed", "-inum " + inode);
    }
  }

  @Test
  void newestOfSeveralOldCopiesIsAcceptedAndNewerBytesGoToQuarantine() {
    try (RollbackCase it = new RollbackCase(2)) {
      SimDisk.Image older = copyAndGoOn(it);
      SimDisk.Image newer = it.copy(2);
      it.write("changed", "newest");
      it.pass(WINDOW_SECONDS);
      it.unmount();
      it.storage(2).kill(true);
      it.pass(WINDOW_SECONDS);
      SimDisk.Image latest = it.startFrom(1, older);
      it.pass(5);
      assertThat(it.accept().getMessage()).contains("may have newer bytes");
      it.startFrom(2, newer);
      it.pass(5);

      assertThat(Replies.code(it.accept())).isEqualTo(ErrorCode.OK);
      it.awaitWhole();
      assertThat(it.objects(1, "replicas")).containsExactly("made", "newer");

      it.startFrom(1, latest);
      it.awaitWhole();
      assertThat(it.objects(1, "replicas")).containsExactly("made", "newer");
      assertThat(it.objects(1, "quarantine")).contains("newest");
    }
  }

  @Test
  void replicaThatARestoreCouldNotKnowOfGoesToQuarantine() {
    try (RollbackCase it = new RollbackCase(3)) {
      it.write("file", "old");
      it.pass(8);
      Runnable restore = it.cluster.masters().backUp();
      List<StorageNode> away = List.of(it.storage(2), it.storage(3));
      away.forEach(node -> node.kill(false));
      it.ask(
          Request.newBuilder()
              .setChangeVolume(
                  ChangeVolume.newBuilder().setName(Cluster.VOLUME).setMinReplicas(1)));
      it.write("file", "newer");
      it.unmount();
      it.storage(1).kill(false);
      it.cluster.masters().nodes().get(0).host().crash();
      restore.run();
      away.forEach(StorageNode::start);
      it.pass(30);

      it.storage(1).start();
      it.awaitWhole();

      assertThat(it.objects(1, "quarantine")).containsExactly("newer");
      assertThat(it.objects(1, "replicas")).isEqualTo(it.objects(2, "replicas"));
    }
  }

  @Test
  void fileThatSharesBlocksCanBePutTogetherInQuarantine() {
    try (RollbackCase it = new RollbackCase(3)) {
      it.write("shared", "x".repeat(9000));
      it.ask(
          Request.newBuilder()
              .setCreateSnapshot(
                  CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
      it.write("shared", "new");
      long inode = it.inode("shared");

      restoreAmongOldDisks(it);

      assertThat(it.rescued(1, inode)).isEqualTo("new" + "x".repeat(8997));
    }
  }

  /** The master and all disks but the first go back, and the first is away during the restore. */
  private static void restoreAmongOldDisks(RollbackCase it) {
    it.write("file", "old");
    it.pass(8);
    Runnable restore = it.cluster.masters().backUp();
    List<SimDisk.Image> copies =
        it.cluster.storages().stream().map(node -> node.disk().image(true)).toList();
    it.write("file", "newer");
    it.unmount();
    it.pass(15);
    it.cluster.masters().nodes().get(0).host().crash();
    it.storage(1).kill(false);
    for (int number = 2; number <= copies.size(); number++) {
      it.startFrom(number, copies.get(number - 1));
    }
    restore.run();
    it.pass(30);
    it.storage(1).start();
    it.awaitWhole();
  }

  @Test
  void restoreWaitsForTheSecondOfTwoReplicas() {
    try (RollbackCase it = new RollbackCase(2)) {
      restoreAmongOldDisks(it);

      assertThat(it.objects(2, "replicas")).containsExactly("newer");
    }
  }

  @Test
  void currentDiskThatTwoOldOnesHaveOutvotedGoesToQuarantine() {
    try (RollbackCase it = new RollbackCase(3)) {
      restoreAmongOldDisks(it);

      assertThat(it.objects(1, "quarantine")).containsExactly("newer");
    }
  }

  /** At a higher level, the tally would give the old copy away (P55). */
  @Test
  void replicaIsRebuiltOnRequestUnlessItIsTheLast() {
    try (RollbackCase it =
        new RollbackCase(2, Variants.production().withFirstLevel(FeatureLevel.SIXTH))) {
      for (int round = 0; round < 2; round++) {
        it.write("file", "wrong");
        it.pass(8);
        SimDisk.Image copy = it.copy(1);
        it.write("file", "right");
        it.pass(8);
        it.startUnnoticedFrom(1, copy);
        it.awaitWhole();
        assertThat(it.objects(1, "replicas")).containsExactly("wrong");

        assertThat(Replies.code(it.rebuild(1))).isEqualTo(ErrorCode.OK);
        assertThat(Replies.code(it.rebuild(2))).isEqualTo(ErrorCode.NOT_ENOUGH_REPLICAS);
        it.awaitWhole();

        assertThat(it.objects(1, "replicas")).containsExactly("right");
      }
    }
  }
}
