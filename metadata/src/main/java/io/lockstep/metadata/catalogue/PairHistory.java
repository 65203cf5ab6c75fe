package io.lockstep.metadata.catalogue;

import io.lockstep.wire.message.SnapshotRecord;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Decides which pairs a mirror keeps: the last 12, and the first of each of the last 48 hours and
 * 30 days that have any. Only the mirror's own clock counts, and hours without a pair use up
 * nothing. So neither the source nor an outage can shorten the history.
 *
 * <p>A pair that the source has lost may be the only copy of the newest files. It stays for 30 days
 * from the next commit, so a long pause uses up none of them. Immutable.
 */
final class PairHistory {
  private static final int LAST = 12;
  private static final int HOURS = 48;
  private static final int DAYS = 30;
  private static final long HOUR_MS = 3_600_000;

  private PairHistory() {}

  static void onLost(SnapshotRecord.Builder pair) {
    pair.setSparedUntilMs(Long.MAX_VALUE);
  }

  /** Begins the 30 days of a lost pair, unless they have begun. */
  static void onCommit(SnapshotRecord.Builder pair, long nowMs) {
    pair.setSparedUntilMs(Math.min(pair.getSparedUntilMs(), nowMs + DAYS * 24 * HOUR_MS));
  }

  /**
   * @param history oldest first
   */
  static List<SnapshotRecord> surplus(List<SnapshotRecord> history, long nowMs) {
    Set<SnapshotRecord> kept = new HashSet<>(last(history, LAST));
    kept.addAll(last(firstOfEach(history, HOUR_MS), HOURS));
    kept.addAll(last(firstOfEach(history, 24 * HOUR_MS), DAYS));
    return history.stream()
        .filter(each -> !kept.contains(each))
        .filter(each -> each.getSparedUntilMs() <= nowMs)
        .toList();
  }

  private static List<SnapshotRecord> firstOfEach(List<SnapshotRecord> history, long periodMs) {
    Map<Long, SnapshotRecord> first = new LinkedHashMap<>();
    history.forEach(each -> first.putIfAbsent(each.getPair().getCommittedMs() / periodMs, each));
    return List.copyOf(first.values());
  }

  private static List<SnapshotRecord> last(List<SnapshotRecord> snapshots, int count) {
    return snapshots.subList(Math.max(0, snapshots.size() - count), snapshots.size());
  }
}
