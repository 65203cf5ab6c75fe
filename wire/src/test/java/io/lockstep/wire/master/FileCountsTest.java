package io.lockstep.wire.master;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.FileReport;
import io.lockstep.wire.message.FileWork;
import java.util.List;
import org.junit.jupiter.api.Test;

class FileCountsTest {
  private final FileCounts counts = new FileCounts();

  @Test
  void countsOnlyWhileWantedAndReportsEachOperationOnce() {
    counts.add(7, 1, 0, 0);
    assertThat(counts.takeReport(1)).isEmpty();
    counts.setWanted(true, 10);
    counts.add(7, 1, 2, 3);
    counts.setWanted(true, 20);
    FileWork.Builder work =
        FileWork.newBuilder().setInode(7).setOperations(1).setReadBytes(2).setWrittenBytes(3);
    assertThat(counts.takeReport(30))
        .contains(FileReport.newBuilder().setSpanNs(20).addFiles(work).build());
    assertThat(counts.takeReport(35)).contains(FileReport.newBuilder().setSpanNs(5).build());
    counts.setWanted(false, 40);
    assertThat(counts.takeReport(50)).isEmpty();
  }

  @Test
  void streamAndBusyFileOutlastAWalkThroughATree() {
    counts.setWanted(true, 0);
    counts.add(1, 1, 1 << 30, 0);
    for (int i = 0; i < 20_000; i++) {
      counts.add(i % 100 == 0 ? 2 : 10 + i, 1, 0, 0);
    }
    List<FileWork> files = counts.takeReport(1).orElseThrow().getFilesList();
    assertThat(files).hasSize(FileCounts.REPORTED_MAX).map(FileWork::getInode).startsWith(1L, 2L);
    assertThat(files.get(1).getOperations()).isEqualTo(200);
  }
}
