package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.wire.message.DigestRow;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.LogEntry;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** When the digests of masters differ, and what follows from that (P38). */
class StateDigestTest {
  private static final int ROWS = 3 * StateDigest.STEP_ROWS - 10;

  /** The digest after four seconds, with two entries in each. */
  private static List<DigestRow> digest(
      int level, boolean restarts, Consumer<KvTransaction> change) {
    try (KvStore.Batch state = new MemoryKvStore().begin()) {
      for (long row = 0; row < ROWS; row++) {
        state.put(Keys.of((byte) 1, row), Keys.numbers(row));
      }
      change.accept(state);
      StateDigest digest = new StateDigest(failure -> {});
      for (int index = 2; index < 10; index++) {
        LogEntry.Builder entry = LogEntry.newBuilder().setVersion(level);
        entry.addOperationsBuilder().setWallTimeNs(index * 500_000_000L);
        digest.maybeStep(state, entry.build(), index);
        if (restarts) {
          digest = new StateDigest(failure -> {});
          digest.load(state);
        }
      }
      return digest.recent().stream().limit(1).toList();
    }
  }

  private static List<DigestRow> digest(Consumer<KvTransaction> change) {
    return digest(FeatureLevel.FIFTH, false, change);
  }

  @Test
  void lostOrOldRowShowsThoughNoEntryTouchesIt() {
    List<DigestRow> sound = digest(state -> {});
    for (long row : new long[] {0, StateDigest.STEP_ROWS, ROWS - 1}) {
      byte[] key = Keys.of((byte) 1, row);
      assertThat(digest(state -> state.delete(key))).isNotEqualTo(sound);
      assertThat(digest(state -> state.put(key, Keys.numbers(7)))).isNotEqualTo(sound);
    }
  }

  @Test
  void restartsAndTheWordingOfAnswersMakeNoDifference() {
    assertThat(digest(FeatureLevel.FIFTH, true, state -> {}))
        .hasSize(1)
        .isEqualTo(digest(state -> {}));
    byte[] answer = Keys.of((byte) 0x86, 1, 1);
    assertThat(digest(state -> state.put(answer, new byte[1])))
        .isEqualTo(digest(state -> state.put(answer, new byte[2])));
  }

  @Test
  void nothingIsStoredBelowTheFifthLevel() {
    assertThat(digest(FeatureLevel.FOURTH, true, state -> {})).isEmpty();
  }

  private static ListMastersReply says(String name, long index, int digest) {
    return ListMastersReply.newBuilder()
        .setSelf(name)
        .addDigests(DigestRow.newBuilder().setIndex(index).setDigest(digest))
        .build();
  }

  private static StateComparison among(int masters, ListMastersReply... others) {
    return new StateComparison(says("a", 9, 1).getDigestsList(), List.of(others), masters);
  }

  @Test
  void onlyAMajorityAtTheSameEntryOutvotes() {
    ListMastersReply b = says("b", 9, 2);
    assertThat(among(3, b, says("c", 9, 2)).outvotedAt()).isPresent();
    for (StateComparison open :
        List.of(
            among(2, b),
            among(3, b),
            among(3, b, says("c", 9, 1)),
            among(3, b, says("c", 9, 3)),
            among(3, b, says("c", 8, 2)),
            among(5, b, says("c", 9, 2)),
            among(3, b, says("c", 9, 2).toBuilder().setStateDamage("a block").build()))) {
      assertThat(open.outvotedAt()).as("%s", open).isEmpty();
      assertThat(open.differing()).contains("b");
    }
    assertThat(among(3, says("b", 9, 1), says("c", 8, 2)).differing()).isEmpty();
  }

  @Test
  @Tag("long")
  void yieldingToOneMasterIsCaught() {
    Patch.of(StateComparison.class, "> masters / 2", "> 0")
        .assertCaughtBy(() -> new StateDigestTest().onlyAMajorityAtTheSameEntryOutvotes());
  }
}
