package io.lockstep.replication.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Range;
import io.lockstep.core.patch.Patch;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests a kernel with pages of 16 KiB. */
class PageSizeTest {
  private static final Patch LARGE = Patch.of(PageSize.class, "4096", "16384");

  @Test
  void dropSparesTheWholePageOfAWaitingWrite() {
    LARGE.run(() -> {
      Range write = new Range(21_000, 21_100);
      PagePlan plan = PagePlan.of(new WaitingRequests(List.of(), List.of(write)));
      assertThat(plan.doubtful()).containsExactly(new Range(16_384, 32_768));
      assertThat(plan.certain())
          .containsExactly(new Range(0, 16_384), new Range(32_768, Long.MAX_VALUE));
    });
  }

  @Test
  void readSeesAWriteToAnotherBlockOfItsPage() {
    LARGE.run(() -> {
      WritesUnderWay writes = new WritesUnderWay();
      WritesUnderWay.Watch read = writes.watch(0, 4096);
      writes.begin(12_288, 100);
      assertThat(writes.unwatch(read)).isNotNull();
    });
  }
}
