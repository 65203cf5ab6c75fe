package io.lockstep.tools.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DiskVerdictTest {
  private final DiskVerdict verdict = new DiskVerdict();

  @Test
  void onlyErrorsInARowFailADisk() {
    assertThat(Stream.of(false, false, true, false, false).map(verdict::onProbe))
        .containsOnly(false);
    assertThat(verdict.onProbe(false)).isTrue();
  }

  @Test
  void diskHangsUntilAProbeReturns() {
    assertThat(IntStream.range(0, StallDetector.LOOKS_MAX).mapToObj(look -> verdict.onLook(7)))
        .containsOnly(false);
    assertThat(verdict.onLook(7)).isTrue();
    assertThat(verdict.onLook(7)).isTrue();
    verdict.onProbe(true);
    assertThat(verdict.onLook(7)).isFalse();
  }

  @Test
  void diskThatCompletesOtherWritesIsOnlySlow() {
    assertThat(IntStream.range(0, 1000).mapToObj(look -> verdict.onLook(look / 30)))
        .containsOnly(false);
  }

  @ParameterizedTest
  @CsvSource({
    "Input/output error, the disk of /d fails: Input/output error",
    "Read-only file system, the disk of /d has become read-only",
    "No space left on device,",
    "Disk quota exceeded,",
    "Too many open files,"
  })
  void onlyItsOwnErrorsCountAgainstADisk(String error, String text) {
    assertThat(DiskProbe.blame(Path.of("/d"), new IOException(error)))
        .isEqualTo(Optional.ofNullable(text));
  }
}
