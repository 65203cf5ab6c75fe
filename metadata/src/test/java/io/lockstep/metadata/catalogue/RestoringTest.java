package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.message.VolumeRecord;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class RestoringTest {
  private static long minute(int number) {
    return TimeUnit.DAYS.toNanos(20_000) + TimeUnit.MINUTES.toNanos(number);
  }

  @Test
  void laterRestoreBeginsHigherWhicheverBackupItUses() {
    long first = new Restoring(minute(0), minute(1)).raised(7);
    long second = new Restoring(minute(2), minute(3)).raised(first + 1000);
    long third = new Restoring(minute(0), minute(4)).raised(7);
    assertThat(second).isGreaterThan(first + 1_000_000);
    assertThat(third).isGreaterThan(second + 1_000_000);
  }

  @Test
  @Tag("long")
  void jumpsThatAddUpAreCaught() {
    Patch.of(
            Restoring.class,
            "numbersIn(nowNs - takenNs) + 1",
            "numbersIn(nowNs - takenNs) + CLOCKS_SECONDS * PER_SECOND")
        .assertCaughtBy(() -> new RestoringTest().laterRestoreBeginsHigherWhicheverBackupItUses());
  }

  @Test
  void volumeThatWasBeingCreatedCountsAsNewerThanTheBackup() {
    KvTransaction state = new MemoryKvStore().begin();
    VolumeRecord.Builder volume =
        VolumeRecord.newBuilder().setVolume(7).setName("v").setState(VolumeRecord.State.CREATING);
    VolumeOperations.addSet(state, volume, List.of());
    Catalogue.put(state, volume.build());

    new Restoring(minute(0), minute(1)).apply(state, new Namespace());

    assertThat(new Catalogue(state).volumes()).isEmpty();
    assertThat(new Catalogue(state).sets()).isEmpty();
  }

  @Test
  @Tag("long")
  void resumedCreationIsCaught() {
    Patch.of(Restoring.class, "VolumeOperations.forget(state, volume);", "")
        .assertCaughtBy(
            () -> new RestoringTest().volumeThatWasBeingCreatedCountsAsNewerThanTheBackup());
  }
}
