package io.lockstep.lockd.lease;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs scripts against the lease table and compares the whole trace. Each command in a script is
 * followed by its effects, indented. {@code -Dscenarios.rewrite=true} writes the current effects
 * into the files.
 */
class LeaseScenarioTest {
  private static final Path SCENARIOS = Path.of("src/test/resources/scenarios");

  static List<Path> scenarios() throws IOException {
    try (Stream<Path> files = Files.list(SCENARIOS)) {
      return files.filter(file -> file.toString().endsWith(".txt")).sorted().toList();
    }
  }

  @ParameterizedTest
  @MethodSource("scenarios")
  void traceIsAsWritten(Path scenario) throws IOException {
    String expected = Files.readString(scenario);
    String actual = trace(expected);
    if (Boolean.getBoolean("scenarios.rewrite")) {
      Files.writeString(scenario, actual);
    } else {
      assertThat(actual).isEqualTo(expected);
    }
  }

  @Test
  @Tag("long")
  void numberingTheSizeQueriesOfTwoTermsAlikeIsCaught() throws IOException {
    String expected = Files.readString(SCENARIOS.resolve("attributes.txt"));

    Patch.of(LeaseLedger.class, "term * QUERIES_PER_TERM + lastQuery", "lastQuery")
        .assertCaughtBy(() -> assertThat(trace(expected)).isEqualTo(expected));
  }

  @Test
  @Tag("long")
  void takingAReclaimedLeaseAsProofOfKeptBytesIsCaught() throws IOException {
    String expected = Files.readString(SCENARIOS.resolve("reclaimed-lease-keeps-nothing.txt"));
    String hold = "hold(lease, item.token(), nowNs);";

    Patch.of(InodeLeases.class, hold, hold + " keeping.onGranted(item.set());")
        .assertCaughtBy(() -> assertThat(trace(expected)).isEqualTo(expected));
  }

  /** Returns the same commands and comments with the effects of this run. */
  private static String trace(String text) {
    LeaseScript script = new LeaseScript(LeaseRules.PRODUCTION);
    StringBuilder out = new StringBuilder();
    for (String line : text.lines().toList()) {
      if (line.isBlank() || line.startsWith("#")) {
        out.append(line).append('\n');
      } else if (!line.startsWith(" ")) {
        out.append(line).append('\n').append(script.run(line).indent(4));
      }
    }
    return out.toString();
  }
}
