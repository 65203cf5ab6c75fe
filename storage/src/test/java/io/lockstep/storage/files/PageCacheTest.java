package io.lockstep.storage.files;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Range;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PageCacheTest {
  @Test
  void kernelTellsWhichBytesAreCached(@TempDir Path directory) throws IOException {
    Path file = Files.write(directory.resolve("file"), new byte[10_000]);
    try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
      open.setLength(1L << 33);
    }
    assertThat(PageCache.holds(file, new Range(100, 10_000))).isTrue();
    assertThat(PageCache.holds(file, new Range(100, 8 << 20))).isFalse();
    assertThat(PageCache.holds(file, new Range(1L << 32, (1L << 32) + 1))).isFalse();
    assertThat(PageCache.holds(directory.resolve("none"), new Range(0, 1))).isFalse();
  }
}
