package io.lockstep.tools.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StartDeadlineTest {
  @TempDir private Path process;
  private final StartDeadline deadline = new StartDeadline(60, 0);

  @Test
  void withoutCountersTheTimeoutHolds() {
    assertThat(deadline.isOver(process, 59)).isFalse();
    assertThat(deadline.isOver(process, 60)).isTrue();
  }

  @Test
  void waitingForAProcessorDoesNotCountUpToALimit() throws IOException {
    Path counters = Files.createDirectories(process.resolve("task/7")).resolve("schedstat");
    Files.writeString(counters, "5 50 9\n");
    assertThat(deadline.isOver(process, 109)).isFalse();
    Files.writeString(counters, "9 280 20\n");
    assertThat(deadline.isOver(process, 299)).isFalse();
    assertThat(deadline.isOver(process, 300)).isTrue();
  }
}
