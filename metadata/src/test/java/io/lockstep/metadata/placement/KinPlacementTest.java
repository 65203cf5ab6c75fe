package io.lockstep.metadata.placement;

import static io.lockstep.metadata.placement.ModelCluster.GIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.sets.PlacementRules;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An image of 40 GiB and nine clones, which have 1 GiB each of their own, are on three disks. */
class KinPlacementTest {
  private final ModelCluster cluster = new ModelCluster(PlacementRules.PRODUCTION);

  KinPlacementTest() {
    cluster.addMachines(3, 100);
    cluster.commonBytes = 40 * GIB;
    for (int i = 0; i < 10; i++) {
      cluster.addSet(41, 0, 1, 2);
    }
  }

  private List<Loss> unfit() {
    return Loss.unfit(cluster.disks(), cluster.placed());
  }

  @Test
  void drainKeepsThemTogether() {
    cluster.addMachines(3, 100);
    cluster.nodes.get(2).retired = new PlacementRules.Retired(null, false);
    cluster.settle();
    assertThat(cluster.nodes.stream().mapToLong(cluster::used).sum()).isEqualTo(3 * 50 * GIB);
    assertThat(cluster.nodes.get(2).replicas).isEmpty();
  }

  @Test
  @Tag("long")
  void choosingTheEmptiestDiskIsCaught() {
    Patch.of(Layout.class, "!hasKin(disk.daemon(), set)", "false")
        .assertCaughtBy(() -> new KinPlacementTest().drainKeepsThemTogether());
  }

  @Test
  void emptyDiskTakesNoSingleClone() {
    cluster.addMachines(1, 1000);
    cluster.pass(20);
    assertThat(cluster.joins).isEmpty();
  }

  @Test
  void newDiskOfTheSameSizeIsEnough() {
    assertThat(unfit()).isEmpty();
  }

  @Test
  void lossWithoutRoomElsewhereIsForetold() {
    cluster.addMachines(1, 30);
    assertThat(unfit()).hasSize(3).allMatch(loss -> !loss.needsLargerDisk());
    assertThat(unfit().get(0).bytes()).isEqualTo(50 * GIB);
    cluster.addMachines(1, 60);
    assertThat(unfit()).isEmpty();
  }

  @Test
  void diskThatHoldsLessThanItsReplicasNeedIsForetold() {
    // The sources share nothing any more.
    cluster.commonBytes = 0;
    List<Disk> disks =
        cluster.disks().stream()
            .map(disk -> new Disk(disk.place(), 400 * GIB, false, disk.replicas()))
            .toList();
    assertThat(Loss.unfit(disks, cluster.placed())).hasSize(3).allMatch(Loss::needsLargerDisk);
  }
}
