package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Range;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class PagedFilesTest {
  @Test
  void noUsedPageIsForgottenAmongMany() {
    PagedFiles files = new PagedFiles(() -> 7, node -> true);
    for (long i = 1; i < 100; i++) {
      files.onUse(1, new Range(i << 20, (i << 20) + 1));
      for (long j = 0; j <= i + 1; j++) {
        Range samePage = new Range((j << 20) + 100, (j << 20) + 101);
        assertThat(files.mayHaveUsed(1, samePage)).isEqualTo(j >= 1 && j <= i);
      }
    }
  }

  @Test
  void onlyClosedFilesAreForgotten() {
    PagedFiles files = new PagedFiles(() -> 7, node -> node == 1);
    LongStream.range(1, 10_000).forEach(node -> files.onUse(node, new Range(0, 1)));
    assertThat(files.isUsedSinceOpenOf(1, 7)).isTrue();
    assertThat(files.isUsedSinceOpenOf(1, 8)).isFalse();
    assertThat(files.isUsedSinceOpenOf(2, 7)).isFalse();
  }
}
