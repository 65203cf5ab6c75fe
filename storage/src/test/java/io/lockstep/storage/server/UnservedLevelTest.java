package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A leader of version 0.6 takes a new daemon at any level (P19). */
class UnservedLevelTest {
  @Test
  void newDaemonNeitherServesNorRaisesAClusterAtAnOldLevel(@TempDir Path root) throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).atLevel(FeatureLevel.FIFTH)) {
      cluster.openUnregistered(1);
      assertThat(cluster.awaitStop()).contains(FeatureLevel.TWO_WAYS);
      assertThat(cluster.daemon(1).isRegistered()).isFalse();
      assertThat(cluster.levelOfRegistration).isLessThanOrEqualTo(FeatureLevel.FIFTH);
    }
  }
}
