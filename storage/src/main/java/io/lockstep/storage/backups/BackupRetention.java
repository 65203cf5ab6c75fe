package io.lockstep.storage.backups;

import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Ranks the automatic backups on a disk (P53). A mistake is followed by backups of its result, so
 * the last backups of earlier hours and days rank beside the newest ones. Only hours and days with
 * a backup count, so an idle cluster loses none. Immutable.
 */
final class BackupRetention {
  private static final int NEWEST = 4;
  private static final int HOURS = 6;
  private static final int DAYS = 7;

  private BackupRetention() {}

  /**
   * Returns those that are worth keeping, the most valuable first.
   *
   * @param all the newest first
   */
  static List<BackupFile> ranked(List<BackupFile> all) {
    List<List<BackupFile>> series =
        List.of(
            all.stream().limit(NEWEST).toList(),
            lastOfEach(ChronoUnit.DAYS, DAYS, all),
            lastOfEach(ChronoUnit.HOURS, HOURS, all));
    Set<BackupFile> ranked = new LinkedHashSet<>();
    for (int rank = 0; rank < all.size(); rank++) {
      for (List<BackupFile> each : series) {
        if (rank < each.size()) {
          ranked.add(each.get(rank));
        }
      }
    }
    return List.copyOf(ranked);
  }

  private static List<BackupFile> lastOfEach(ChronoUnit unit, int count, List<BackupFile> all) {
    Set<Object> seen = new HashSet<>();
    return all.stream()
        .filter(file -> seen.add(file.taken().truncatedTo(unit)))
        .limit(count)
        .toList();
  }
}
