package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.simulation.disk.Damage;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A restored master takes the sizes of files from the members, one of which has a bad disk. */
class RestoredSizesTest {
  @ParameterizedTest
  @CsvSource({
    "IN_ROWS, LOST_TAIL",
    "IN_ROWS, LOST_FILE",
    "IN_FILES, LOST_TAIL",
    "IN_FILES, LOST_FILE"
  })
  void fileKeepsItsBytesThoughTheFirstMemberHasLostThem(SmallFiles small, Damage damage) {
    try (SizeCase it = new SizeCase(1, 3, small.variants())) {
      MasterNodes masters = it.cluster.masters();
      it.first.run(file -> file.append("old").fsync());
      it.pass(3);
      long backup = masters.appliedIndex();
      it.first.run(file -> file.append("new").fsync());
      it.pass(3);
      StorageNode first = it.cluster.storages().get(0);
      first.kill(false);
      small.damage(first, it.object(), damage);
      first.start();
      it.pass(3);

      masters.restore(backup, new Restoring(0, it.cluster.time().nowNs()));
      it.pass(20);

      assertThat(it.second.content()).isEqualTo("oldnew");
    }
  }
}
