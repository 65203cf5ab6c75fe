package io.lockstep.system.masters;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.system.rig.TestCluster.MASTER;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.patch.Patch;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.records.ProcessIdentity;
import java.nio.file.Files;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A real master or storage daemon ends, and says why, when one of its threads dies (I11). */
@Tag("long")
@Needs(FUSE)
class DyingThreadIT {
  private static final String THROWS = "if (true) throw new InternalError(\"planted\");";

  private static void assertEnds(TestCluster cluster, String role, String thread) throws Exception {
    ProcessIdentity process = cluster.process(role);
    Await.until(role + " ends", () -> !process.isAlive());
    assertThat(Files.readString(cluster.directory().logFile(role), ISO_8859_1))
        .containsPattern("stopping: .*" + thread + ".* failed: java.lang.InternalError: planted");
  }

  @Test
  void masterEndsWithAThreadOfRatis() throws Exception {
    try (TestCluster cluster = TestCluster.empty("dying-master")) {
      String elected = "if (!self.getPeerId().equals(leader)) {";
      cluster.plant(
          MASTER, Patch.of("io.lockstep.metadata.raft.ReplicatedState", elected, THROWS + elected));
      cluster.startMaster();
      assertEnds(cluster, MASTER, "LeaderElection");
    }
  }

  @Test
  @Tag("soak")
  void storageDaemonEndsWithAPeriodicTaskOfItsDatabase() throws Exception {
    try (TestCluster cluster = TestCluster.start("dying-daemon", 0)) {
      String role = TestCluster.storage(1);
      String sync = "void sync() {";
      cluster.plant(role, Patch.of("io.lockstep.storage.rows.SyncedSequence", sync, sync + THROWS));
      cluster.startStorage(1);
      assertEnds(cluster, role, "storage-db");
    }
  }
}
