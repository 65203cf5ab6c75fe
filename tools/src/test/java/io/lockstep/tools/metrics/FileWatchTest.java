package io.lockstep.tools.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.lockstep.wire.master.FileCounts;
import io.lockstep.wire.message.BusyFile;
import io.lockstep.wire.message.BusyFiles;
import io.lockstep.wire.message.FileReport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FileWatchTest {
  private static final long SECOND = 1_000_000_000;

  private final FileWatch watch = new FileWatch();

  /** Each file has as many operations as its number, times the factor. */
  private static FileReport report(int files, long factor) {
    FileReport.Builder report = FileReport.newBuilder().setSpanNs(SECOND);
    for (int i = 1; i <= files; i++) {
      report.addFilesBuilder().setInode(i).setOperations(i * factor);
    }
    return report.build();
  }

  @Test
  void addsUpTheMountsAndForgetsOldReports() {
    assertThat(watch.ask(0).getStarting()).isTrue();
    watch.onRenewal(1, report(1, 10), SECOND);
    watch.onRenewal(1, report(0, 0), 2 * SECOND);
    watch.onRenewal(2, report(1, 30), 2 * SECOND);
    watch.onRenewal(3, FileReport.getDefaultInstance(), 2 * SECOND);
    BusyFiles files = watch.ask(3 * SECOND);
    assertThat(files.getBusiest(0).getOperations()).isEqualTo(35);
    assertThat(files.getBusiest(0).getSessionsList()).containsExactly(2L, 1L);
    assertThat(files.getReportingList()).containsOnly(1L, 2L);
    assertThat(watch.ask(8 * SECOND)).isEqualTo(BusyFiles.getDefaultInstance());
  }

  /** Each letter is a grant to that mount, and a capital is an exclusive one. */
  @ParameterizedTest
  @CsvSource({"abcabc,0", "aAAaA,0", "ABAB,3", "AbBaA,2", "AbcA,2", "abB,1", "Aab,1"})
  void onlyConflictsAreTurns(String grants, int turns) {
    watch.ask(0);
    grants
        .chars()
        .forEach(c ->
            watch.onGranted(new FileRanking.Grant(7, Character.toLowerCase(c), c < 'a', SECOND)));
    assertThat(
            watch.ask(4 * SECOND).getChangingHandsList().stream()
                .mapToDouble(BusyFile::getTurns)
                .sum())
        .isEqualTo(turns / 4.0);
    assertThat(watch.ask(7 * SECOND).getChangingHandsList()).isEmpty();
  }

  @Test
  void floodsAreCutAndRatesStayRight() {
    watch.ask(0);
    watch.onRenewal(1, report(100, 1000), SECOND);
    for (int i = 0; i < 5; i++) {
      watch.onRenewal(1, report(100, 1), SECOND);
    }
    for (int i = 0; i < 4 * FileWatch.GRANTS_MAX; i++) {
      watch.onGranted(new FileRanking.Grant(7, i % 2, true, i * SECOND / FileWatch.GRANTS_MAX));
    }
    BusyFiles files = watch.ask(4 * SECOND);
    assertThat(files.getBusiestList()).hasSize(FileRanking.ROWS_MAX);
    assertThat(files.getBusiest(0).getOperations())
        .isCloseTo(FileCounts.REPORTED_MAX, within(0.01));
    assertThat(files.getChangingHands(0).getTurns()).isCloseTo(FileWatch.GRANTS_MAX, within(5.0));
  }
}
