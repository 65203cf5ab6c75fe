package io.lockstep.console.view;

import io.lockstep.tools.cli.doctor.Diagnosis;
import io.lockstep.tools.cli.views.LockViews.FileLockView;
import io.lockstep.tools.cli.views.LockViews.LeaseView;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.LeaseRow;
import io.lockstep.wire.message.ListLeasesReply;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Who holds which file, and who waits for whom. The longest waits come first. Immutable.
 *
 * @param leases those of writers, and those for which another mount waits
 * @param cut whether there are more than these
 */
public record LocksView(List<LockedFile> files, List<LeaseView> leases, boolean cut) {
  /** Each file costs the master a path. */
  private static final int FILES_MAX = 200;

  private static final int BLOCKERS_MAX = 5;

  public record LockedFile(String volume, String path, List<Claim> claims) {}

  /**
   * @param session as text, because numbers of JavaScript have 53 bits
   */
  public record Claim(FileLockView lock, String session, List<FileLockView> waitsFor) {}

  /** The files whose names {@link #of} needs. */
  public static List<Long> inodes(ListLeasesReply lockd) {
    return Stream.concat(
            locks(lockd).keySet().stream().limit(FILES_MAX),
            leases(lockd).stream().limit(FILES_MAX).map(LeaseRow::getInode))
        .toList();
  }

  public static LocksView of(ListLeasesReply lockd, FileNames names) {
    Collection<List<FileLockRow>> locks = locks(lockd).values();
    List<LeaseRow> leases = leases(lockd);
    return new LocksView(
        locks.stream().limit(FILES_MAX).map(rows -> file(rows, names)).toList(),
        leases.stream().limit(FILES_MAX).map(row -> LeaseView.of(row, names)).toList(),
        Math.max(locks.size(), leases.size()) > FILES_MAX);
  }

  private static Map<Long, List<FileLockRow>> locks(ListLeasesReply lockd) {
    return lockd.getLocksList().stream()
        .sorted(Comparator.comparingLong(row -> row.getWaiting() ? -row.getAgeMs() : 1))
        .collect(
            Collectors.groupingBy(FileLockRow::getInode, LinkedHashMap::new, Collectors.toList()));
  }

  private static List<LeaseRow> leases(ListLeasesReply lockd) {
    return lockd.getRowsList().stream()
        .filter(row -> row.getMode() == LeaseMode.EXCLUSIVE || row.getWaiters() > 0)
        .sorted(
            Comparator.comparingInt(LeaseRow::getWaiters)
                .reversed()
                .thenComparingLong(LeaseRow::getInode))
        .toList();
  }

  private static LockedFile file(List<FileLockRow> rows, FileNames names) {
    FileNames.Name name = names.of(rows.getFirst().getInode());
    return new LockedFile(
        name.volume(),
        name.path(),
        rows.stream()
            .sorted(Comparator.comparing(FileLockRow::getWaiting))
            .map(row -> claim(row, rows, names))
            .toList());
  }

  private static Claim claim(FileLockRow row, List<FileLockRow> all, FileNames names) {
    List<FileLockView> blockers =
        all.stream()
            .filter(held -> row.getWaiting() && Diagnosis.isInTheWay(held, row))
            .limit(BLOCKERS_MAX)
            .map(held -> FileLockView.of(held, names))
            .toList();
    return new Claim(FileLockView.of(row, names), Long.toString(row.getSession()), blockers);
  }
}
