package io.lockstep.tools.mounts;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KernelVersionTest {
  @Test
  void onlyPagesOf4KibGetNoWarning() {
    assertThat(KernelVersion.pageWarning(4096)).isEmpty();
    assertThat(KernelVersion.pageWarning(16_384).orElseThrow()).contains("16 KiB");
  }

  @ParameterizedTest
  @ValueSource(strings = {"4.19.0-27-amd64", "5.4.0", "5.14.0-503.el9.x86_64"})
  void olderKernelGetsAWarning(String release) {
    assertThat(KernelVersion.warning(release).orElseThrow()).contains(release, "5.15 or newer");
  }

  @ParameterizedTest
  @ValueSource(strings = {"5.15.0-130-generic", "6.1.0", "6.12.122+deb12", "10.0", "unknown"})
  void othersGetNone(String release) {
    assertThat(KernelVersion.warning(release)).isEmpty();
  }
}
