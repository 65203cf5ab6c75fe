package io.lockstep.fs.handover;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code keeper.sh}, with a shell command in place of the mount's process. */
class KeeperScriptTest {
  @Test
  void givesUpIfSuccessorsDieSoonAfterTheyServe(@TempDir Path directory) throws Exception {

    String program = "sh\t-c\techo started; echo serving $$ >/proc/$PPID/fd/0";
    assertThat(run(script(), program, directory)).hasSize(3);
  }

  /** Here the keeper has patience for 1 s, and does not start a second successor. */
  @Test
  @Tag("long")
  void waitsForASuccessorThatWaitsForAMaster(@TempDir Path directory) throws Exception {
    String script = script().replace("ticks_max=300 starts_max=3", "ticks_max=10 starts_max=1");
    String program =
        "sh\t-c\tfor i in $(seq %d); do echo waiting $$ >/proc/$PPID/fd/0; sleep 0.1; done; echo lived";
    assertThat(run(script, program.formatted(15), directory)).containsExactly("lived");
    String mutant = script.replace("$kind == waiting", "$kind == other");
    assertThat(run(mutant, program.formatted(100), directory)).isEmpty();
  }

  /** Here the successor seems to have needed 100 s for its start when the server ends. */
  @Test
  void sparesASlowSuccessorOnceTheServerHasGivenWay(@TempDir Path directory) throws Exception {
    String script =
        script()
            .replace("starts_max=3", "starts_max=1")
            .replace("=$1 started_at=$now", "=$1 started_at=-1000");
    String program = "sh\t-c\tsleep %s; echo lived";
    assertThat(run(script, program.formatted("0.5"), directory)).containsExactly("lived");
    String mutant = script.replace("lives \"$server\" && ((now", "((now");
    assertThat(run(mutant, program.formatted("2"), directory)).isEmpty();
  }

  private static String script() throws IOException {
    try (InputStream in = Keeper.class.getResourceAsStream("keeper.sh")) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** Returns what the successors have printed until the keeper's end. */
  private static List<String> run(String script, String program, Path directory) throws Exception {
    Path said = directory.resolve("said");
    Process keeper =
        new ProcessBuilder(
                "bash", "-c", script, "keeper", "0", "0", "0", "/dev/null", program, "/mnt")
            .redirectOutput(said.toFile())
            .start();
    try {
      assertThat(keeper.waitFor(Await.DEADLINE_NS, TimeUnit.NANOSECONDS))
          .as("the keeper ends")
          .isTrue();
      return Files.readAllLines(said);
    } finally {
      keeper.destroyForcibly();
    }
  }
}
