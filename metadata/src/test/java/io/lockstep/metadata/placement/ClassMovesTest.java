package io.lockstep.metadata.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.MemberMode;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.sets.PlacementRules;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Three machines have an SSD each (0 to 2), and a hard disk (3 to 5). The volume wants SSDs. */
class ClassMovesTest {
  private static final int OVERDUE = ModelCluster.REPAIR_AFTER_TICKS + 1;
  private final ModelCluster cluster = new ModelCluster(PlacementRules.PRODUCTION);

  ClassMovesTest() {
    for (int disk = 0; disk < 6; disk++) {
      cluster.add("m" + disk % 3, disk < 3 ? 100 : 800).diskClass = disk < 3 ? "ssd" : "hdd";
    }
    cluster.wantedClass = "ssd";
  }

  private void assertEndsOn(long set, Integer... disks) {
    cluster.pass(100);
    assertThat(cluster.holders(set)).containsExactly(disks);
  }

  @Test
  void changeOfClassCopiesEachReplicaOnceThoughTheLeaderChanges() {
    long set = cluster.addSet(20, 3, 4, 5);
    // The first copy has just ended, so the new leader finds a member too many.
    cluster.pass(6);
    assertThat(cluster.holders(set)).hasSize(4);
    cluster.elect();
    assertEndsOn(set, 0, 1, 2);
    assertThat(cluster.joins).hasSize(3);
  }

  @Test
  void crowdedClassKeepsItsReplicasUntilTheVolumeLosesTheClass() {
    long set = cluster.addSet(45, 0, 1, 2);
    cluster.addSet(45, 0, 1, 2);
    assertEndsOn(set, 0, 1, 2);
    assertThat(cluster.joins).isEmpty();
    cluster.wantedClass = "";
    assertEndsOn(set, 3, 4, 5);
  }

  @Test
  void repairBorrowsAndMovesBack() {
    long set = cluster.addSet(20, 0, 1, 2);
    cluster.nodes.get(0).heard = false;
    assertEndsOn(set, 1, 2, 3);
    cluster.add("m0", 21).diskClass = "ssd";
    assertEndsOn(set, 1, 2, 3);
    cluster.add("m0", 100).diskClass = "ssd";
    assertEndsOn(set, 1, 2, 7);
  }

  private long dropOutOfFullDisk() {
    long set = cluster.addSet(20, 0, 1, 2);
    long foreignFiles = -1;
    cluster.nodes.get(0).replicas.put(foreignFiles, 80 * ModelCluster.GIB - 4096);
    cluster.mode(set, 0, MemberMode.ERR);
    return set;
  }

  @Test
  void replicaOnAFullDiskWaitsForRoomInItsClass() {
    long set = dropOutOfFullDisk();
    assertEndsOn(set, 0, 1, 2);
    assertThat(cluster.plan.changes().get(0).step()).isEqualTo(PlacementRules.noRoomIn("ssd"));
    cluster.add("m0", 100).diskClass = "ssd";
    assertEndsOn(set, 1, 2, 6);
  }

  @Test
  void repairBorrowsForAFullDiskThatIsAlsoBrokenOrBorrowed() {
    List<Consumer<ModelCluster.Node>> faults =
        List.of(
            node -> node.heard = false,
            node -> node.failed = true,
            node -> node.lost = true,
            node -> node.diskClass = "hdd");
    for (Consumer<ModelCluster.Node> fault : faults) {
      ClassMovesTest scene = new ClassMovesTest();
      long set = scene.dropOutOfFullDisk();
      fault.accept(scene.cluster.nodes.get(0));
      scene.assertEndsOn(set, 1, 2, 3);
    }
  }

  @Test
  void everyReplicaOutsideItsClassCountsAsAMove() {
    for (int i = 0; i < 9; i++) {
      cluster.addSet(10, 3, 4, 5);
    }
    cluster.pass(1);
    int waiting = 27 - cluster.joins.size();
    assertThat(cluster.plan.queuedMoves()).isEqualTo(waiting);
    assertThat(cluster.plan.queuedBytes()).isEqualTo(10 * ModelCluster.GIB * waiting);
    cluster.pass(300);
    assertThat(cluster.plan.queuedMoves()).isZero();
  }

  @Test
  void repairPrefersItsClassToAnEmptierDisk() {
    long set = cluster.addSet(20, 0, 1, 2);
    cluster.add("m3", 30).diskClass = "ssd";
    cluster.nodes.get(0).heard = false;
    cluster.pass(OVERDUE);
    assertThat(cluster.holders(set)).containsExactly(0, 1, 2, 6);
  }

  @Test
  void repairBorrowsAlsoBesideAMoveWithinOneMachine() {
    long set = cluster.addSet(60, 3, 1, 2);
    cluster.pass(1);
    cluster.nodes.get(1).heard = false;
    assertEndsOn(set, 0, 2, 4);
  }

  @Test
  void drainBorrowsNothingThoughAnotherDiskRebootsAndASuccessorIsNamed() {
    cluster.addSet(20, 0, 1, 2);
    cluster.nodes.get(0).retired = new PlacementRules.Retired(cluster.nodes.get(3).id, false);
    cluster.nodes.get(1).heard = false;
    cluster.pass(OVERDUE - 1);
    assertThat(cluster.joins).isEmpty();
    assertThat(cluster.plan.changes().get(0).step()).isEqualTo(PlacementRules.noRoomIn("ssd"));
  }

  @Test
  void moveIsGivenUpWhenTheClassIsChangedBack() {
    long set = cluster.addSet(60, 3, 4, 5);
    cluster.pass(2);
    cluster.wantedClass = "hdd";
    assertEndsOn(set, 3, 4, 5);
    assertThat(cluster.joins).hasSize(1);
  }

  @Test
  void forecastCountsOnlyTheRoomOfTheClass() {
    cluster.addSet(60, 3, 4, 5);
    assertThat(Shortage.inClasses(cluster.layout(), set -> true)).isEqualTo(Shortage.NONE);
    cluster.addSet(60, 3, 4, 5);
    assertThat(Shortage.inClasses(cluster.layout(), set -> true))
        .isEqualTo(new Shortage(3, 180 * ModelCluster.GIB, false));
  }

  @Test
  void forecastHasTheLimitOfThePlanner() {
    long fitting = cluster.addSet(94, 3, 4, 5);
    assertThat(Shortage.inClasses(cluster.layout(), set -> true)).isEqualTo(Shortage.NONE);
    assertEndsOn(fitting, 0, 1, 2);
    long beyond = cluster.addSet(2, 3, 4, 5);
    assertThat(Shortage.inClasses(cluster.layout(), set -> true))
        .isEqualTo(new Shortage(3, 6 * ModelCluster.GIB, false));
    assertEndsOn(beyond, 3, 4, 5);
  }

  @Test
  @Tag("long")
  void everyMutantIsKilled() {
    String lacksCopy = "return machines < set.replicas();";
    for (Patch patch :
        List.of(
            Patch.of(Planner.class, lacksCopy, "return false;"),
            Patch.of(Balance.class, "!set.belongsOn(place)", "false"))) {
      patch.assertCaughtBy(() -> new ClassMovesTest().repairBorrowsAndMovesBack());
    }
    Patch.of(Planner.class, lacksCopy, "return true;")
        .assertCaughtBy(() ->
            new ClassMovesTest().drainBorrowsNothingThoughAnotherDiskRebootsAndASuccessorIsNamed());
    Patch.of(Planner.class, "!onlyLacksRoom(set, daemon)", "true")
        .assertCaughtBy(() -> new ClassMovesTest().replicaOnAFullDiskWaitsForRoomInItsClass());
    Patch.of(Layout.class, "!set.belongsOn(disk.place())", "false")
        .assertCaughtBy(() -> new ClassMovesTest().repairPrefersItsClassToAnEmptierDisk());
  }
}
