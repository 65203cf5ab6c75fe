package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.wire.message.LogPosition;
import java.util.List;
import org.junit.jupiter.api.Test;

/** An old master and two old disks have served while the first disk was off (P31). */
class ForkTest {
  /** Ends with the master stopped by the first disk. Returns the snapshot of the master. */
  private static MasterNode.Image fork(RollbackCase it, String... madeInFork) {
    it.write("file", "old");
    it.unmount();
    it.pass(5);
    MasterNode.Image snapshot = master(it).image();
    List<SimDisk.Image> copies = List.of(it.copy(2), it.copy(3));
    it.mountAgain();
    it.write("file", "true");
    it.write("made", "made");
    it.unmount();
    it.pass(5);

    it.storage(1).kill(true);
    master(it).rollBack(snapshot);
    it.startFrom(2, copies.get(0));
    it.startFrom(3, copies.get(1));
    master(it).start();
    it.pass(20);
    it.mountAgain();
    it.write("file", "fork");
    List.of(madeInFork).forEach(name -> it.write(name, name));
    it.unmount();
    it.pass(5);

    master(it).allowStop(true);
    it.storage(1).start();
    it.cluster.await("the master to stop", 10, () -> !master(it).host().isUp());
    master(it).allowStop(false);
    return snapshot;
  }

  private static MasterNode master(RollbackCase it) {
    return it.cluster.masters().nodes().get(0);
  }

  private static void restore(RollbackCase it) {
    it.cluster.masters().restoreFrom(master(it));
    it.pass(20);
  }

  @Test
  void restoreWaitsForTheOperatorsChoice() {
    try (RollbackCase it = new RollbackCase(3)) {
      fork(it);
      restore(it);
      assertThat(it.objects(1, "replicas")).containsExactly("made", "true");
      assertThat(it.objects(2, "replicas")).containsExactly("fork");

      assertThat(it.choose(2)).isEqualTo(ErrorCode.OK);
      it.awaitWhole();

      assertThat(it.objects(1, "replicas")).containsExactly("fork");
      assertThat(it.objects(1, "quarantine")).containsExactly("made", "true");
    }
  }

  @Test
  void trueHistoryCanBeChosenWithNamesFromBeforeTheFork() {
    try (RollbackCase it = new RollbackCase(3)) {
      MasterNode.Image snapshot = fork(it, "other");
      for (int round = 0; round < 2; round++) {
        restore(it);
        assertThat(it.choose(1)).isEqualTo(ErrorCode.CONFLICT);
      }
      master(it).rollBack(snapshot);
      restore(it);

      assertThat(it.choose(1)).isEqualTo(ErrorCode.OK);
      it.awaitWhole();

      for (int number : List.of(2, 3)) {
        assertThat(it.objects(number, "replicas")).containsExactly("made", "true");
        assertThat(it.objects(number, "quarantine")).containsExactly("fork", "other");
      }
      it.mountAgain();
      assertThat(it.read("file")).isEqualTo("true");
    }
  }

  /** A master that is resumed with its memory begins no term. */
  @Test
  void logThatMissesADaemonForksFromOneThatStillHearsIt() {
    try (RollbackCase it = new RollbackCase(3)) {
      it.pass(5);
      MasterNodes masters = it.cluster.masters();
      LogPosition undisturbed = masters.read(state -> Lineage.position(state, Long.MAX_VALUE));
      Cluster.Condition forked =
          () ->
              masters.read(state ->
                  Lineage.haveForked(undisturbed, Lineage.position(state, masters.appliedIndex())));
      it.pass(10);
      assertThat(forked.holds()).isFalse();

      it.storage(1).kill(true);

      it.cluster.await("a fork", 5, forked);
    }
  }

  @Test
  void namesOfAForkWithoutDisksAreNotGivenToOtherObjects() {
    try (RollbackCase it = new RollbackCase(1)) {
      it.unmount();
      MasterNode.Image snapshot = master(it).image();
      it.mountAgain();
      it.write("made", "made");
      it.unmount();
      it.pass(5);
      it.storage(1).kill(true);
      master(it).rollBack(snapshot);
      master(it).start();
      it.mountAgain();
      it.create("other");
      it.unmount();

      restore(it);
      it.storage(1).start();
      it.pass(20);

      assertThat(it.cluster.masters().config().open()).isFalse();
      assertThat(it.choose(1)).isEqualTo(ErrorCode.CONFLICT);
    }
  }

  @Test
  void lateDiskOfTheOtherHistoryGoesToQuarantineThoughItIsScrubbed() {
    try (RollbackCase it = new RollbackCase(3)) {
      fork(it);
      it.storage(1).kill(false);
      restore(it);

      it.storage(1).start();
      it.scrub(1);
      it.awaitWhole();

      assertThat(it.objects(1, "quarantine")).containsExactly("made", "true");
      assertThat(it.objects(1, "replicas")).containsExactly("fork");
    }
  }
}
