package io.lockstep.tools.local;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StartDeadlineTest {
  @TempDir private Path proc;
  private final StartDeadline deadline =
      new StartDeadline(
          () -> List.of(proc.resolve("ended"), proc.resolve("7")), SECONDS.toNanos(60), 0);

  private boolean isOver(long second, String state) throws IOException {
    Path thread = Files.createDirectories(proc.resolve("7/task/8"));
    Files.writeString(thread.resolve("stat"), "8 (a) R (b) " + state + " 1 7\n");
    return deadline.isOver(SECONDS.toNanos(second));
  }

  @ParameterizedTest
  @ValueSource(strings = {"S", "T"})
  void idleOrSuspendedProcessesGetTheTimeout(String state) throws IOException {
    assertThat(isOver(59, state)).isFalse();
    assertThat(isOver(60, state)).isTrue();
  }

  @Test
  void waitingForAProcessorOrADiskDoesNotCount() throws IOException {
    assertThat(isOver(30, "S")).isFalse();
    assertThat(isOver(500, "R")).isFalse();
    assertThat(isOver(1000, "D")).isFalse();
    assertThat(isOver(1029, "S")).isFalse();
    assertThat(isOver(1030, "S")).isTrue();
    assertThat(deadline.elapsedS(SECONDS.toNanos(1030))).isEqualTo(1030);
  }

  @Test
  void processThatIsAlwaysBusyEndsTheWaitAtLast() throws IOException {
    assertThat(isOver(1799, "R")).isFalse();
    assertThat(isOver(1800, "R")).isTrue();
  }
}
