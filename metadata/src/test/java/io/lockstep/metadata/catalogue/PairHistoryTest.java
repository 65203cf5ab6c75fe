package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.Pair;
import io.lockstep.wire.message.SnapshotRecord;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class PairHistoryTest {
  private static final long MINUTE_MS = 60_000;
  private static final long DAY_MS = 1440 * MINUTE_MS;

  private final List<SnapshotRecord> history = new ArrayList<>();

  /** The source's clock stands still, which must not matter. */
  private void commit(long atMs) {
    Pair.Builder pair = Pair.newBuilder().setTakenMs(1).setCommittedMs(atMs);
    history.add(SnapshotRecord.newBuilder().setSnapshot(atMs).setPair(pair).build());
    history.replaceAll(each -> changed(each, it -> PairHistory.onCommit(it, atMs)));
    history.removeAll(PairHistory.surplus(history, atMs));
  }

  private static SnapshotRecord changed(SnapshotRecord pair, Consumer<SnapshotRecord.Builder> how) {
    SnapshotRecord.Builder next = pair.toBuilder();
    how.accept(next);
    return next.build();
  }

  @Test
  void lostPairStaysForThirtyDaysHoweverLongThePauseWas() {
    long lostMs = DAY_MS + MINUTE_MS;
    commit(DAY_MS);
    commit(lostMs);
    history.set(1, changed(history.get(1), PairHistory::onLost));
    for (long atMs = 100 * DAY_MS; atMs < 130 * DAY_MS; atMs += 60 * MINUTE_MS) {
      commit(atMs);
    }
    assertThat(times()).contains(lostMs);
    commit(130 * DAY_MS);
    assertThat(times()).doesNotContain(lostMs);
  }

  private List<Long> times() {
    return history.stream().map(each -> each.getPair().getCommittedMs()).toList();
  }

  @Test
  void keepsTheLastOnesTheHoursAndTheDays() {
    long endMs = 41 * DAY_MS;
    for (long atMs = DAY_MS; atMs < endMs; atMs += 20 * MINUTE_MS) {
      commit(atMs);
    }
    Set<Long> expected = new HashSet<>();
    LongStream.rangeClosed(1, 12).forEach(i -> expected.add(endMs - i * 20 * MINUTE_MS));
    LongStream.rangeClosed(1, 48).forEach(i -> expected.add(endMs - i * 60 * MINUTE_MS));
    LongStream.rangeClosed(1, 30).forEach(i -> expected.add(endMs - i * DAY_MS));
    assertThat(times()).containsExactlyInAnyOrderElementsOf(expected);
  }

  @Test
  void neitherAFloodOfRoundsNorAnOutageShortensTheHistory() {
    LongStream.rangeClosed(1, 20).forEach(day -> commit(day * DAY_MS));
    List<Long> before = times();
    LongStream.range(0, 500).forEach(second -> commit(1000 * DAY_MS + second * 1000));
    assertThat(times()).containsAll(before).hasSize(20 + 1 + 12);
  }
}
