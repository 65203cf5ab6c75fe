package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests what the scripts say on a machine without apt. */
class MissingPackagesTest {
  @TempDir Path top;

  /** Nothing but the manager is on the path, and it says if it is run. */
  private String with(String manager, String packages) throws Exception {
    return new SourcedScript("common.sh", top)
        .run(
            """
            printf '#!/bin/sh\\necho it has run' >%1$s; chmod +x %1$s
            (PATH=$PWD; missing=(%2$s); install_missing; echo it went on) || echo "exit $?"
            """
                .formatted(manager, packages));
  }

  @Test
  void dnfGetsItsOwnNames() throws Exception {
    assertThat(with("dnf", "openjdk-25-jdk-headless maven iproute2 libc6-dev"))
        .matches(
            "[^\n]*: (sudo )?dnf install java-25-openjdk-devel maven iproute iproute-tc glibc-devel\nexit 1");
  }

  @Test
  void pacmanGetsItsOwnNames() throws Exception {
    assertThat(with("pacman", "openjdk-25-jdk-headless python3 iproute2 sqlite3"))
        .matches("[^\n]*: (sudo )?pacman -S --needed jdk25-openjdk python iproute2 sqlite\nexit 1");
  }

  @Test
  void otherSystemsGetTheNamesOfDebian() throws Exception {
    assertThat(with("zypper", "xz-utils")).endsWith("what Debian calls: xz-utils\nexit 1");
  }

  @Test
  void nothingIsAskedForIfNothingIsMissing() throws Exception {
    assertThat(with("dnf", "")).isEqualTo("it went on");
  }
}
