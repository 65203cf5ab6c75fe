package io.lockstep.tools.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

/** Lets a process of its own fail. */
class FatalTest {
  public static void main(String[] arguments) {
    Fatal.INSTANCE.beforeHalt(
        line -> System.out.println(line + ", halting " + Fatal.INSTANCE.isHalting()));
    Fatal.INSTANCE.onFailure("sync", new IOException("broken"));
  }

  @Test
  void connectionsAreSilencedBeforeTheLastWords() throws Exception {
    Process process =
        new ProcessBuilder(
                System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                FatalTest.class.getName())
            .redirectErrorStream(true)
            .start();
    assertThat(process.getInputStream())
        .asString(StandardCharsets.UTF_8)
        .contains("sync: broken, halting true");
    assertThat(process.waitFor()).isEqualTo(70);
  }
}
