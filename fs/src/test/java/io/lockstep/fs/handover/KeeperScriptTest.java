package io.lockstep.fs.handover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code keeper.sh}, with a shell command in place of the mount's process. */
class KeeperScriptTest {
  @Test
  void givesUpIfSuccessorsDieSoonAfterTheyServe(@TempDir Path directory) throws Exception {
    String script;
    try (InputStream in = Keeper.class.getResourceAsStream("keeper.sh")) {
      script = new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
    String program = "sh\t-c\techo started; echo serving $$ >/proc/$PPID/fd/0";
    Path said = directory.resolve("said");
    Process keeper =
        new ProcessBuilder(
                "bash", "-c", script, "keeper", "0", "0", "0", "/dev/null", program, "/mnt")
            .redirectOutput(said.toFile())
            .start();
    try {
      assertThat(keeper.waitFor(30, TimeUnit.SECONDS)).as("the keeper ends").isTrue();
      assertThat(Files.readAllLines(said)).hasSize(3);
    } finally {
      keeper.destroyForcibly();
    }
  }
}
