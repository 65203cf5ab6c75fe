package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How {@code verify --soak next} chooses its part. */
class SoakRotationTest {
  private SourcedScript soak;

  @BeforeEach
  void makeTree(@TempDir Path top) throws Exception {
    soak = new SourcedScript("soak.sh", top);
    soak.run("mkdir config");
    listParts("a b c");
  }

  @Test
  void partsTakeTurnsThoughNoneEverPasses() throws Exception {
    List<String> turns = new ArrayList<>();
    for (int run = 0; run < 6; run++) {
      turns.add(choose("next"));
    }
    assertThat(String.join("", turns)).isIn("abcabc", "bcabca", "cabcab");
  }

  @Test
  void namedPartsTakeNoTurn() throws Exception {
    String first = choose("next");
    String second = choose("next");
    assertThat(choose(first)).isEqualTo(first);
    assertThat(choose("next")).isIn("a", "b", "c").isNotIn(first, second);
  }

  @Test
  void turnsGoOnAfterTheLastPartWasRenamed() throws Exception {
    choose("next");
    listParts("x y");
    assertThat(choose("next") + choose("next")).isIn("xy", "yx");
  }

  /** The number of parts shares a factor with the hours of a day, and the days of a week. */
  @ParameterizedTest
  @ValueSource(ints = {1, 6, 24, 168})
  @Tag("long")
  void freshMachinesReachAllParts(int hoursApart) throws Exception {
    listParts("part{1..14}");
    String turns =
        soak.run(
            "read_parts; for run in {1..17}; do next_part $((1800000000 + run * %d)); done"
                .formatted(hoursApart * 3600));
    assertThat(turns.lines().distinct()).hasSize(14).allMatch(name -> name.startsWith("part"));
  }

  private void listParts(String names) throws Exception {
    soak.run("printf '%s 1 run false\\n' " + names + " >config/soak-parts");
  }

  private String choose(String words) throws Exception {
    return soak.run(
        "read_parts; choose_parts " + words + "; take_turn 2>/dev/null; echo ${chosen_parts[*]}");
  }
}
