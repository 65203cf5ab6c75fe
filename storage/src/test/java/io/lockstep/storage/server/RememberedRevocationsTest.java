package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.directory.RevocationFile;
import io.lockstep.storage.server.replicas.RememberedRevocations;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a daemon forgets no revocation, whatever a later leader says (P56). */
class RememberedRevocationsTest {
  @TempDir private Path root;

  private static void tell(TestCluster cluster, String... revoked) {
    cluster.revoked = List.of(revoked);
    Await.until("the daemon has heard it", () -> cluster.remembered.containsAll(cluster.revoked));
  }

  private static void outlivesRestartAndRestore(Path root) throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1)) {
      cluster.startDaemon(1);
      tell(cluster, "desk<1", "laptop");
      tell(cluster, "desk<2", "laptop");
      cluster.stopDaemon(1);
      cluster.revoked = List.of();
      cluster.startDaemon(1);
      tell(cluster, "desk<1", "phone");

      assertThat(cluster.remembered).containsExactly("desk<1", "desk<2", "laptop", "phone");
    }
  }

  @Test
  @Tag("long")
  void revocationOutlivesRestartAndRestore() throws Exception {
    outlivesRestartAndRestore(root);
  }

  @Test
  @Tag("long")
  void nothingIsStoredBelowLevelSeven() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).atLevel(FeatureLevel.SIXTH)) {
      cluster.startDaemon(1);
      tell(cluster, "laptop");

      assertThat(new RevocationFile(cluster.directory(1)).read()).isEmpty();
    }
  }

  @Test
  @Tag("long")
  void daemonThatStoresNothingIsCaught() {
    String directory = root.toString();
    Patch.of(RememberedRevocations.class, "file.write(all);", "file.write(List.of());")
        .assertCaughtBy(() -> outlivesRestartAndRestore(Path.of(directory)));
  }
}
