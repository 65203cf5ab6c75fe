package io.lockstep.metadata.sets;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs the scripts in {@code scenarios/controller} and compares every effect with the script. After
 * an intended change, {@code -Dscenarios.write=true} writes the scripts anew; read the difference
 * before you commit it.
 */
class ReplicaSetControllerTest {
  private static final Path SCENARIOS = Path.of("src/test/resources/scenarios/controller");

  static List<String> scenarios() throws IOException {
    try (Stream<Path> files = Files.list(SCENARIOS)) {
      return files.map(file -> file.getFileName().toString()).sorted().toList();
    }
  }

  @ParameterizedTest
  @MethodSource("scenarios")
  void traceIsAsWritten(String name) throws IOException {
    Path file = SCENARIOS.resolve(name);
    String written = Files.readString(file, StandardCharsets.UTF_8);
    String comments =
        String.join("", written.lines().filter(l -> l.startsWith("#")).map(l -> l + "\n").toList());
    String now = comments + ControllerScript.run(written);
    if (Boolean.getBoolean("scenarios.write")) {
      Files.writeString(file, now, StandardCharsets.UTF_8);
    }
    assertThat(now).isEqualTo(written);
  }

  @Test
  void thereAreScenarios() {
    try {
      assertThat(scenarios()).hasSizeGreaterThan(8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
