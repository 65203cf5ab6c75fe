package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Both sets of a large file were given up, and that of a segment returns (P31). A master may have
 * to execute such an entry of an older release, and must then decide as that release did.
 */
class MissingSetsTest {
  private static final long OF_FIRST_PIECE = 1;
  private static final long OF_SEGMENT = 2;

  private static boolean returnsToItsFile(int level, boolean firstPieceIsBack) {
    try (KvStore.Batch state = new MemoryKvStore().begin()) {
      Levels.PRODUCTION.raise(state, Levels.forced(level));
      SetRecord.Builder set = SetRecord.newBuilder();
      set.getConfigBuilder().setSet(OF_FIRST_PIECE).setEpoch(firstPieceIsBack ? 1 : 0);
      Catalogue.put(state, set.build());
      VolumeRecord volume =
          VolumeRecord.newBuilder().addLostSets(OF_FIRST_PIECE).addLostSets(OF_SEGMENT).build();
      AdoptObjects.Item.Builder segment = AdoptObjects.Item.newBuilder().setInode(11);
      segment.getLabelBuilder().setFile(10).setFileSet(OF_FIRST_PIECE);
      return MissingSets.found(new Catalogue(state), volume, OF_SEGMENT, segment.build())
          .hasLabel();
    }
  }

  @Test
  void entryIsJudgedByTheRuleOfItsLevel() {
    assertThat(returnsToItsFile(FeatureLevel.FOURTH, true)).as("an overlooked return").isTrue();
    assertThat(returnsToItsFile(FeatureLevel.FIFTH, true)).as("a file in use").isFalse();
    assertThat(returnsToItsFile(FeatureLevel.FIFTH, false)).as("an unusable file").isTrue();
    assertThat(returnsToItsFile(FeatureLevel.SIXTH, false)).as("any order").isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "'isStillAway(catalogue, fileSet)', true, a file in use",
    "FIFTH || set == null || RestorePhase.of(set).isUnderWay(), FIFTH, an unusable file",
    "catalogue.level() < FeatureLevel.FIFTH, false, an overlooked return"
  })
  @Tag("long")
  void mutantIsCaught(String right, String wrong, String symptom) {
    String caught =
        Patch.of(MissingSets.class, right, wrong)
            .assertCaughtBy(() -> new MissingSetsTest().entryIsJudgedByTheRuleOfItsLevel());
    assertThat(caught).contains(symptom);
  }
}
