package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class PagedFilesTest {
  @Test
  void onlyClosedFilesAreForgotten() {
    PagedFiles files = new PagedFiles(() -> 7, node -> node == 1);
    LongStream.range(1, 10_000).forEach(files::onUse);
    assertThat(files.isUsedSinceOpenOf(1, 7)).isTrue();
    assertThat(files.isUsedSinceOpenOf(1, 8)).isFalse();
    assertThat(files.isUsedSinceOpenOf(2, 7)).isFalse();
  }
}
