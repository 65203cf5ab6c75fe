package io.lockstep.metadata.placement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.sets.PlacementRules;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class PlannerTest {
  private static final int OVERDUE = ModelCluster.REPAIR_AFTER_TICKS + 1;

  private ModelCluster cluster = new ModelCluster(PlacementRules.PRODUCTION);

  private void sixMachines() {
    cluster.addMachines(6, 400);
    cluster.addSets(16, 20);
  }

  private void hear(boolean heard, int... numbers) {
    IntStream.of(numbers).forEach(number -> cluster.nodes.get(number).heard = heard);
  }

  private void assertWhole() {
    cluster.settle();
    assertThat(cluster.sets.keySet())
        .allMatch(set -> cluster.copies(set) == 3 && cluster.holders(set).size() == 3);
  }

  @Test
  void lostDisksAreRebuiltOneAfterAnother() {
    sixMachines();
    for (int lost = 0; lost < 3; lost++) {
      hear(false, lost);
      cluster.pass(OVERDUE);
      assertWhole();
    }
  }

  @Test
  void diskThatIsKnownToHaveFailedIsRebuiltAtOnceUnlessRepairsPause() {
    sixMachines();
    hear(false, 0);
    cluster.nodes.get(0).failed = true;
    cluster.paused = true;
    cluster.pass(1);
    assertThat(cluster.joins).isEmpty();
    cluster.paused = false;
    cluster.pass(1);
    assertThat(cluster.joins).isNotEmpty();
    assertWhole();
  }

  @Test
  void rebootsMoveNothing() {
    sixMachines();
    for (int reboot = 0; reboot < 3; reboot++) {
      hear(false, 0);
      cluster.pass(OVERDUE - 1);
      hear(true, 0);
      cluster.pass(1);
    }
    assertThat(cluster.joins).isEmpty();
  }

  @Test
  void outageMovesNothingThoughMachinesReturnOneByOne() {
    sixMachines();
    hear(false, 0, 1, 3);
    cluster.pass(5 * OVERDUE);
    hear(true, 0);
    cluster.pass(OVERDUE - 1);
    assertThat(cluster.joins).isEmpty();
    assertWhole();
  }

  @Test
  void pauseHoldsRepairsAndMovesButNoDrain() {
    cluster.addMachines(7, 100);
    cluster.addSet(20, 0, 1, 2);
    long drained = cluster.addSet(20, 1, 2, 3);
    cluster.paused = true;
    cluster.pass(2);
    hear(false, 0);
    cluster.nodes.get(3).retired = new PlacementRules.Retired(null, false);
    cluster.pass(5 * OVERDUE);
    assertThat(cluster.joins).containsExactly(drained);
    cluster.paused = false;
    assertWhole();
  }

  @Test
  void successorTakesOnlyWhatFits() {
    cluster.addMachines(4, 10_000);
    IntStream.range(0, 3).forEach(i -> cluster.addSet(20, 0, 1, 2));
    cluster.nodes.get(0).retired = new PlacementRules.Retired(cluster.add("small", 50).id, false);
    cluster.paused = true;
    assertWhole();
    assertThat(cluster.nodes)
        .extracting(node -> node.replicas.size())
        .containsExactly(0, 3, 3, 1, 2);
  }

  @Test
  void setWithTheFewestCopiesGoesFirst() {
    cluster.addMachines(6, 10_000);
    IntStream.range(0, 10).forEach(i -> cluster.addSet(20, 0, 2, 3));
    long endangered = cluster.addSet(20, 0, 1, 2);
    hear(false, 0, 1);
    cluster.pass(OVERDUE);
    assertThat(cluster.joins).startsWith(endangered).hasSize(4);
    assertWhole();
  }

  @Test
  void daemonThatReturnsInTimeKeepsItsReplica() {
    cluster.addMachines(4, 10_000);
    long set = cluster.addSet(100, 0, 1, 2);
    hear(false, 0);
    cluster.pass(OVERDUE);
    assertThat(cluster.holders(set)).hasSize(4);
    hear(true, 0);
    assertWhole();
    assertThat(cluster.holders(set)).containsExactly(0, 1, 2);
  }

  @Test
  void failedReplicaOfARunningDaemonIsRebuiltOnASoundDisk() {
    cluster.addMachines(6, 10_000);
    long set = cluster.addSet(10, 0, 1, 2);
    cluster.nodes.get(0).lost = true;
    cluster.mode(set, 1, MemberMode.ERR);
    cluster.nodes.get(3).suspect = true;
    cluster.pass(OVERDUE);
    assertWhole();
    assertThat(cluster.holders(set)).containsExactly(2, 4, 5);
  }

  @Test
  void fullDisksAreEvenedOutWithNewOnesOfAnySize() {
    cluster.addMachines(3, 400);
    cluster.addSets(20, 20);
    for (long gib : List.of(400L, 600L, 300L)) {
      cluster.addMachines(1, gib);
      cluster.pass(1);
      assertThat(cluster.plan.queuedMoves()).isPositive();
      assertWhole();
      assertThat(cluster.spread()).isLessThanOrEqualTo(10.01);
    }
  }

  @Test
  void secondDiskOfAMachineRelievesOnlyItsFirst() {
    cluster.addMachines(3, 400);
    cluster.addSets(15, 20);
    cluster.add("m0", 400);
    assertWhole();
    assertThat(cluster.nodes)
        .extracting(node -> node.replicas.size())
        .containsExactly(8, 15, 15, 7);
  }

  @Test
  void movesKeepReplicasInDifferentZones() {
    cluster.addMachines(3, 400);
    cluster.addSets(15, 20);
    cluster.nodes.get(0).zone = "east";
    cluster.add("new", 400).zone = "east";
    assertWhole();
    assertThat(cluster.nodes)
        .extracting(node -> node.replicas.size())
        .containsExactly(8, 15, 15, 7);
  }

  @Test
  void replicasSpreadOverNewZonesAndOverOneThatReturns() {
    sixMachines();
    IntStream.range(0, 6).forEach(i -> cluster.nodes.get(i).zone = "z" + i / 2);
    assertZonesOfEachSet(3);
    hear(false, 0, 1);
    cluster.pass(OVERDUE);
    assertZonesOfEachSet(2);
    hear(true, 0, 1);
    assertZonesOfEachSet(3);
  }

  private void assertZonesOfEachSet(int count) {
    assertWhole();
    assertThat(cluster.sets.keySet())
        .map(set ->
            cluster.holders(set).stream().map(i -> cluster.nodes.get(i).zone).distinct().count())
        .containsOnly((long) count);
  }

  @Test
  void smallZoneIsNotFilledUp() {
    cluster.addMachines(3, 400);
    cluster.addSets(10, 10);
    cluster.nodes.forEach(node -> node.zone = "east");
    cluster.add("small", 95).zone = "west";
    assertWhole();
    assertThat(cluster.nodes.get(3).replicas).hasSize(8);
  }

  @Test
  void fewerReplicasLeaveTheDisksEvenWithoutACopy() {
    cluster.addMachines(3, 400);
    cluster.addSets(15, 20);
    cluster.wanted = 1;
    cluster.settle();
    assertThat(cluster.nodes).allMatch(node -> node.replicas.size() == 5);
    assertThat(cluster.joins).isEmpty();
    cluster.wanted = 3;
    cluster.pass(10 * OVERDUE);
    assertWhole();
  }

  @Test
  void forecastOfADrainIsWhatStaysBehind() {
    cluster.addMachines(3, 400);
    cluster.addSets(5, 20);
    cluster.nodes.get(0).retired = new PlacementRules.Retired(null, false);
    cluster.add("m1", 400);
    assertThat(Shortage.of(cluster.layout(), set -> true).needsMachine()).isTrue();
    cluster.add("small", 50);
    assertThat(Shortage.of(cluster.layout(), set -> true))
        .isEqualTo(new Shortage(3, 60 * ModelCluster.GIB, false));
    cluster.pass(5 * OVERDUE);
    assertThat(cluster.nodes.get(0).replicas).hasSize(3);
    cluster.add("m0", 70);
    assertThat(Shortage.of(cluster.layout(), set -> true)).isEqualTo(Shortage.NONE);
    assertWhole();
  }

  @Test
  void setThatWouldOnlyTurnTheGapAroundStays() {
    cluster.addMachines(4, 400);
    cluster.addSet(300, 0, 1, 2);
    cluster.settle();
    assertThat(cluster.joins).isEmpty();
  }

  /** Moves one of two sets from disk 2 to disk 3. */
  private void beginMove() {
    cluster.addMachines(2, 10_000);
    cluster.addMachines(2, 100);
    cluster.addSet(20, 0, 1, 2);
    cluster.addSet(20, 0, 1, 2);
    cluster.pass(1);
    assertThat(cluster.holders(1)).hasSize(4);
  }

  private void assertMoveWaits() {
    cluster.pass(OVERDUE - 1);
    assertThat(cluster.sets.get(1L)).hasSize(4).allMatch(member -> member.mode() == MemberMode.RW);
  }

  @Test
  void moveWaitsForASilentMemberThatTheLogCallsInStep() {
    beginMove();
    hear(false, 0);
    assertMoveWaits();
  }

  @Test
  void moveWaitsForMissingFiles() {
    beginMove();
    cluster.nodes.get(3).incomplete = true;
    assertMoveWaits();
  }

  @Test
  void moveWaitsForAClone() {
    beginMove();
    cluster.pinned = true;
    assertMoveWaits();
  }

  @Test
  void anyFailuresAndElectionsEndInThreeCopiesOnThreeMachines() {
    for (int seed = 0; seed < 10; seed++) {
      Random random = new Random(seed);
      cluster = new ModelCluster(PlacementRules.PRODUCTION);
      cluster.addMachines(4, 400);
      cluster.addSets(16, 20);
      for (int event = 0; event < 30; event++) {
        switch (random.nextInt(6)) {
          case 0 -> cluster.add("m" + random.nextInt(6), 200 + random.nextInt(400));
          case 1 -> cluster.elect();
          default -> hear(random.nextBoolean(), random.nextInt(cluster.nodes.size()));
        }
        cluster.pass(random.nextInt(OVERDUE));
      }
      cluster.nodes.forEach(node -> node.heard = true);
      assertWhole();
    }
  }

  @Test
  void everyMutantIsKilled() {
    assertKilled(
        this::diskThatIsKnownToHaveFailedIsRebuiltAtOnceUnlessRepairsPause,
        new PlacementRules() {
          @Override
          public boolean needsNoWait(boolean reportedAsFailed) {
            return false;
          }
        });
    assertKilled(
        this::moveWaitsForASilentMemberThatTheLogCallsInStep,
        new PlacementRules() {
          @Override
          protected boolean isPresent(Member member, PlacementRules.Place place) {
            return true;
          }
        });
    assertKilled(
        this::rebootsMoveNothing,
        new PlacementRules() {
          @Override
          public boolean isOverdue(long failedNs, long repairAfterNs) {
            return true;
          }
        });
    assertKilled(
        this::outageMovesNothingThoughMachinesReturnOneByOne,
        new PlacementRules() {
          @Override
          public boolean isOutage(int silentMachines, int machines) {
            return false;
          }
        });
  }

  private void assertKilled(Runnable test, PlacementRules mutant) {
    cluster = new ModelCluster(mutant);
    assertThatThrownBy(test::run).isInstanceOf(AssertionError.class);
  }

  @Test
  @Tag("long")
  void twentyDaemonsFillEvenlyAndGrowCheaply() {
    fillGrowAndRepair(20, 10);
  }

  @Test
  @Tag("soak")
  void hundredDaemonsFillEvenlyAndGrowCheaply() {
    fillGrowAndRepair(100, 100);
  }

  /** Twenty sets for each daemon, on machines with five disks of two sizes. */
  private void fillGrowAndRepair(int daemons, long setGib) {
    IntStream.range(0, daemons)
        .forEach(i -> cluster.add("m" + i / 5, setGib * (i % 2 == 0 ? 75 : 110)));
    cluster.addSets(20 * daemons, setGib);
    long combinations = cluster.sets.keySet().stream().map(cluster::holders).distinct().count();
    System.out.printf(
        "placed within %.1f points, in %d combinations%n", cluster.spread(), combinations);
    assertWhole();
    assertThat(cluster.joins).isEmpty();
    assertThat(cluster.spread()).isLessThan(10);
    assertThat(combinations).isLessThan(5L * daemons);

    long stored = cluster.nodes.stream().mapToLong(ModelCluster.Node::used).sum();
    IntStream.range(0, daemons / 10)
        .forEach(i -> cluster.add("new" + i / 5, setGib * (i % 2 == 0 ? 75 : 110)));
    int minutes = cluster.settle();
    double percent = 100.0 * cluster.copiedBytes / stored;
    System.out.printf(
        "moved %.1f %% in %d min, to within %.1f points%n", percent, minutes, cluster.spread());
    assertThat(percent).isBetween(5.0, 15.0);
    assertThat(cluster.spread()).isLessThanOrEqualTo(10.01);

    long lostGib = cluster.nodes.get(1).used() / ModelCluster.GIB;
    hear(false, 1);
    int began = cluster.ticks + OVERDUE;
    while (cluster.nodes.get(1).used() > 0 && cluster.ticks < began + minutes) {
      cluster.pass(1);
    }
    System.out.printf("rebuilt %d GiB in %d min%n", lostGib, cluster.ticks - began);
    assertThat(cluster.ticks - began).as("many disks share a repair").isLessThan(minutes / 3);
    assertWhole();
  }
}
