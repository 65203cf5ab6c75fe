package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.simulation.disk.Damage;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A restored master takes the sizes of files from the members, one of which has a bad disk. */
class RestoredSizesTest {
  @ParameterizedTest
  @EnumSource(names = {"LOST_TAIL", "LOST_FILE"})
  void fileKeepsItsBytesThoughTheFirstMemberHasLostThem(Damage damage) {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      MasterNodes masters = it.cluster.masters();
      it.first.run(file -> file.append("old").fsync());
      it.pass(3);
      long backup = masters.appliedIndex();
      it.first.run(file -> file.append("new").fsync());
      it.pass(3);
      StorageNode first = it.cluster.storages().get(0);
      first.kill(false);
      assertThat(first.disk().damage(damage)).isTrue();
      first.start();
      it.pass(3);

      masters.restore(backup, new Restoring(0, it.cluster.time().nowNs()));
      it.pass(20);

      assertThat(it.second.content()).isEqualTo("oldnew");
    }
  }
}
