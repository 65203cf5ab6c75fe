package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** Tests {@code du} on the files of a real mount. */
@Timeout(Await.TEST_SECONDS)
@SharedCluster
@Needs({ROOT, FUSE})
class DuIT extends ClusterCase {
  private static final long MIB = 1 << 20;
  private static final String TOP = VOLUME + "/DuIT";

  private static Path here;

  @BeforeAll
  static void write() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    script(
        here,
        """
        mkdir -p runs links $'odd\\n\\e[2J\\xff'
        head -c 4M /dev/urandom >runs/large; ln runs/large links/second
        head -c 1M /dev/urandom >$'odd\\n\\e[2J\\xff/<b>'
        head -c 1M /dev/urandom >runs/own; chown 4000000111:4000000112 runs/large runs/own
        sync runs/* odd*/*
        """);
    Await.until(
        "the master knows all sizes", () -> json(TOP).at("/total/bytes").asLong() == 6 * MIB);
  }

  @AfterAll
  static void delete() throws Exception {
    script(here.getParent(), "rm -r " + here.getFileName());
  }

  private static JsonNode json(String path) throws Exception {
    Said said = cluster.ask("du", path, "--now", "--output", "json");
    assertThat(said.exitCode()).as(said.err()).isZero();
    return new ObjectMapper().readTree(said.out());
  }

  @Test
  void linksAreSharedAndOwnersChargedOnce() throws Exception {
    assertThat(cluster.ask("du", TOP).out())
        .contains(TOP + " has 6.0 MiB in 7 files", "surveyed ")
        .containsPattern("3.0 MiB .* 2 +root +" + TOP + "/runs/\n2.0 MiB .*/links/\n");
    JsonNode volume = json(VOLUME).get("volume");
    for (String owner : List.of("users 4000000111", "groups 4000000112")) {
      String[] words = owner.split(" ", -1);
      assertThat(volume.get(words[0]))
          .filteredOn(row -> row.get("id").asString().equals(words[1]))
          .map(row -> List.of(row.get("bytes").asLong(), row.get("files").asLong()))
          .containsExactly(List.of(5 * MIB, 2L));
    }
  }

  @Test
  void oddNameStaysTextAndCanBeTypedBack() {
    String shown = TOP + "/odd\\x0a\\x1b[2J\\xff/";
    assertThat(cluster.ask("du", TOP).out()).contains(shown + "\n").doesNotContain("\033");
    assertThat(cluster.ask("du", shown).out()).contains("has 1.0 MiB in 1 file", shown + "<b>\n");
  }

  @Test
  void wrongArgumentsSayWhatWasFound() {
    assertRefused(1, "no volume \"nowhere\" (lockstep volume list", "nowhere");
    assertRefused(1, TOP + " has no \"rnus\"; name a directory", TOP + "/rnus/x");
    assertRefused(1, "\"own\" in " + TOP + "/runs is a file", TOP + "/runs/own");
    assertRefused(2, "expected the name of a volume", here.toString());
  }

  private static void assertRefused(int exitCode, String words, String path) {
    Said said = cluster.ask("du", path);
    assertThat(said.err()).contains(words);
    assertThat(said.exitCode()).isEqualTo(exitCode);
  }
}
