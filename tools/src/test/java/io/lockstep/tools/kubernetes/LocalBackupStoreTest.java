package io.lockstep.tools.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalBackupStoreTest {
  @Test
  void keepsTheNewestBackupsAndAllOtherFiles(@TempDir Path place) throws IOException {
    LocalBackupStore shelf = new LocalBackupStore(place, Duration.ofHours(6), 2);
    for (String name :
        List.of("mine.backup", "20990101T000000Z.backup", "20300101T000000Z.backup.tmp")) {
      Files.createFile(place.resolve(name));
    }
    for (int hour = 0; hour < 20; hour++) {
      Optional<Path> due =
          shelf.tidy(Instant.parse("2030-01-01T00:00:00Z").plus(Duration.ofHours(hour)));
      // The backup at 18:00 fails, and so does its repeat.
      if (due.isPresent() && hour < 18) {
        Files.createFile(due.get());
      }
    }
    assertThat(place.toFile().list())
        .containsExactlyInAnyOrder(
            "mine.backup",
            "20990101T000000Z.backup",
            "20300101T060000Z.backup",
            "20300101T120000Z.backup");
  }
}
