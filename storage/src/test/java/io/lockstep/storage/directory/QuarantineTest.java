package io.lockstep.storage.directory;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class QuarantineTest {
  private static final long DAY_NS = 86_400_000_000_000L;

  @TempDir Path root;

  @Test
  void thingsAreKeptWithTheirReasonUntilTheirTimeIsOver() throws Exception {
    Quarantine quarantine = new Quarantine(root.resolve("quarantine"));
    Path first = Files.createDirectories(root.resolve("lost/objects"));
    Files.write(first.resolve("bytes"), new byte[100]);
    quarantine.take(first.getParent(), "nobody knows it", 3 * DAY_NS);
    Path second = Files.write(root.resolve("lost"), new byte[7]);
    quarantine.take(second, "a file", 3 * DAY_NS);

    assertThat(quarantine.list())
        .extracting(Quarantine.Entry::bytes)
        .containsExactlyInAnyOrder(100L, 7L);
    assertThat(quarantine.onHour(3)).isEmpty();
    assertThat(quarantine.onHour(3)).isEmpty();
    quarantine.take(Files.write(second, new byte[8]), "a later file", 5 * DAY_NS);
    assertThat(quarantine.onHour(3))
        .containsExactlyInAnyOrder(second + ": nobody knows it", second + ": a file");
    assertThat(quarantine.list())
        .singleElement()
        .satisfies(left -> {
          assertThat(left.reason()).isEqualTo(second + ": a later file");
          assertThat(left.sinceNs()).isEqualTo(5 * DAY_NS);
        });
    try (var files = Files.list(root.resolve("quarantine"))) {
      assertThat(files).as("the file and its reason").hasSize(2);
    }
  }

  @Test
  void whatCameWhileTheClockWasWrongIsKept() throws Exception {
    Quarantine quarantine = new Quarantine(root.resolve("quarantine"));
    quarantine.take(Files.write(root.resolve("replica"), new byte[7]), "no record", 0);
    assertThat(quarantine.onHour(30 * 24)).isEmpty();
    assertThat(new Quarantine(root.resolve("quarantine")).list())
        .singleElement()
        .satisfies(entry -> assertThat(entry.hours()).isEqualTo(1));
  }
}
