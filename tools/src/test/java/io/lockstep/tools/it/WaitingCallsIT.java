package io.lockstep.tools.it;

import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Sends signals to real programs while their calls wait for the master (I10). */
@SharedCluster
class WaitingCallsIT extends ClusterCase {
  @Test
  void onlyAFatalSignalEndsAWaitAndDfAnswers() throws Exception {
    Path point = mounted(TestCluster.MOUNT);
    try (InputStream source = getClass().getResourceAsStream("/programs/waiting-calls.py")) {
      Files.copy(source, cluster.top().resolve("waiting-calls.py"));
    }
    long master = cluster.process(TestCluster.MASTER).pid();
    try {
      System.out.println(
          script(
              cluster.top(),
              "python3 waiting-calls.py %1$s/waiting %1$s %2$d".formatted(point, master)));
    } finally {
      cluster.resume(TestCluster.MASTER);
    }
  }
}
