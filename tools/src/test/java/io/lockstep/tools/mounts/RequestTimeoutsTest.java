package io.lockstep.tools.mounts;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RequestTimeoutsTest {
  @TempDir private Path settings;

  private Optional<String> warning(int defaultSeconds, int maxSeconds) throws IOException {
    Files.writeString(settings.resolve("default_request_timeout"), defaultSeconds + "\n");
    Files.writeString(settings.resolve("max_request_timeout"), maxSeconds + "\n");
    return RequestTimeouts.warning(settings);
  }

  @Test
  void kernelWithoutTimeoutsGetsNoWarning() throws IOException {
    assertThat(RequestTimeouts.warning(settings)).isEmpty();
    assertThat(warning(0, 0)).isEmpty();
  }

  @Test
  void eitherSettingGetsAWarning() throws IOException {
    assertThat(warning(0, 60).orElseThrow())
        .contains("waits 60 s", "sysctl fs.fuse.max_request_timeout=0 as root");
    assertThat(warning(90, 0).orElseThrow())
        .contains("waits 90 s", "sysctl fs.fuse.default_request_timeout=0 as root");
  }

  @Test
  void shorterSettingAppliesAndBothMustGo() throws IOException {
    assertThat(warning(600, 120).orElseThrow())
        .contains("waits 120 s", "fs.fuse.default_request_timeout=0 fs.fuse.max_request_timeout=0");
  }
}
