package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Injury;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A running master finds damage that nobody reads. */
class StateScrubTest {
  @TempDir Path top;

  private TestMaster withThreeTables() throws IOException {
    TestMaster master = TestMaster.alone(top);
    for (int table = 0; table < 3; table++) {
      master.apply(300);
      master.takeCheckpoint();
    }
    return master;
  }

  @ParameterizedTest
  @CsvSource({
    "true,.sst,FLIPPED",
    "true,.sst,LOST",
    "true,MANIFEST,CUT",
    "true,CURRENT,FLIPPED",
    "true,OPTIONS,LOST",
    "false,MANIFEST,FLIPPED",
    "false,.sst,LOST"
  })
  @Tag("long")
  void damageIsFoundWithinADay(boolean live, String file, Injury.Kind kind) throws IOException {
    try (TestMaster master = withThreeTables()) {
      master.scrubFor(TimeUnit.HOURS.toNanos(1));
      assertThat(master.checkpoints.health().damage()).isNull();

      Path store = live ? top.resolve("live") : master.checkpoints.newest().path();
      new Injury(TestMaster.file(store, file), kind, 12).apply(top);
      master.agent.advance(TimeUnit.DAYS.toMillis(1));

      assertThat(master.checkpoints.health().damage()).hasMessageContaining(store.toString());
    }
  }

  @Test
  void restartsKeepThePlaceAndFindKnownDamageAgain() throws IOException {
    withThreeTables().close();
    new Injury(TestMaster.file(top.resolve("live"), ".sst"), Injury.Kind.FLIPPED, 12).apply(top);
    List<Boolean> found = new ArrayList<>();
    for (int run = 0; run < 6; run++) {
      try (TestMaster master = TestMaster.alone(top)) {
        master.scrubFor(StateScrub.PAUSE_NS);
        found.add(master.checkpoints.health().damage() != null);
      }
    }
    // Each run takes one step, and a compaction that deletes the file of a step costs another one.
    assertThat(found).isSorted().startsWith(false, false).endsWith(true, true);
  }

  @Test
  void damagedManifestEntersNoCheckpointAndTheLogStays() throws IOException {
    try (TestMaster master = TestMaster.alone(top)) {
      master.apply(10);
      new Injury(TestMaster.file(top.resolve("live"), "MANIFEST"), Injury.Kind.FLIPPED, 12)
          .apply(top);

      assertThat(master.state.takeSnapshot()).isEqualTo(-1);
      assertThat(master.checkpoints.newest()).isNull();
      assertThat(master.checkpoints.health().damage()).isNotNull();
    }
  }
}
