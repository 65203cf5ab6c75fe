package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.io.InputStream;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Real programs wait for the master or for replicas, and get signals meanwhile (I10). */
@SharedCluster
@Needs(FUSE)
class WaitingCallsIT extends ClusterCase {
  @Test
  void onlyAFatalSignalEndsAWaitAndDfAnswers() throws Exception {
    Path point = own(mounted(TestCluster.MOUNT));
    try (InputStream source = getClass().getResourceAsStream("/programs/waiting-calls.py")) {
      Files.copy(source, cluster.top().resolve("waiting-calls.py"));
    }
    long master = cluster.process(TestCluster.MASTER).pid();
    try {
      String said =
          script(
              cluster.top(),
              "python3 waiting-calls.py %1$s/waiting %1$s/.. %2$d".formatted(point, master));
      List<Long> ms = said.lines().map(Long::valueOf).toList();
      Promises.within("waiting programs end after their signals", 2_000, ms.get(0));
      Promises.within("df answers", 2_000, ms.get(1));
    } finally {
      cluster.resume(TestCluster.MASTER);
    }
  }

  /** In the gate, OutagesTest and OrderlyStopTest simulate this. */
  @Test
  @Tag("soak")
  void writerWaitsWhileTwoDaemonsRestart() throws Exception {
    Path file = own(mounted(TestCluster.MOUNT)).resolve("waiting-writer");
    cluster.awaitInStep();
    Process writer = new ProcessBuilder("dd", "bs=1", "oflag=sync", "of=" + file).start();
    try (Writer input = writer.outputWriter()) {
      input.append('a').flush();
      Await.until("the first write", () -> file.toFile().length() == 1);
      cluster.stop(TestCluster.storage(1));
      cluster.stop(TestCluster.storage(2));
      input.append("bc").flush();
      assertThat(writer.waitFor(1, TimeUnit.SECONDS)).as("the writer has failed").isFalse();
      assertThat(file).hasSize(1);
    } finally {
      cluster.startStorage(1);
      cluster.startStorage(2);
    }
    assertThat(Await.exit(writer)).isZero();
    assertThat(own(mounted("mount-b")).resolve("waiting-writer")).hasContent("abc");
    cluster.awaitInStep();
  }
}
