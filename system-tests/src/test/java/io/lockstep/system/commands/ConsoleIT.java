package io.lockstep.system.commands;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Uses the console of a quickstart in Chromium. The steps are in {@code
 * console/src/test/js/browser.js}.
 */
@Tag("long")
@Needs(FUSE)
class ConsoleIT extends ClusterCase {
  private static final String SCRIPT =
"""
top=$1; shift
source "$top/tools/scripts/common.sh"
install_page_tools && HOME=$1 exec node "$top/console/src/test/js/browser.js" "$@"
""";

  @Test
  void operatorSeesFaultsAndLocksAndMakesChanges() throws Exception {
    cluster = TestCluster.empty("console");
    Path mount = cluster.quickstart();
    assertThat(cluster.ask("heal", "rate", "1MiB").exitCode()).isZero();
    String top = TestCluster.launcher().getParent().toString();
    TestCluster.Said said =
        TestCluster.runProgram(
            Map.of(),
            List.of(
                "bash",
                "-c",
                SCRIPT,
                "bash",
                top,
                cluster.top().toString(),
                mount.toString(),
                pid("master"),
                pid("storage-2"),
                System.getProperty("console.whole", "false")));
    System.out.print(said.out());
    String lastStep = said.out().lines().reduce("", (_, next) -> next);
    assertThat(said.exitCode()).as("%s%n%s", lastStep, said.err()).isZero();
    // An orderly end would wait for the master, which the last step has killed.
    cluster.kill(TestCluster.MOUNT);
  }

  private static String pid(String role) throws Exception {
    return Long.toString(cluster.process(role).pid());
  }
}
