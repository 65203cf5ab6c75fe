package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Real daemons stop in order under a writer. In the gate, the simulator has this case. */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs(FUSE)
class OrderlyRestartIT extends ClusterCase {
  private static final String WRITER =
      """
      import os, sys, time
      os.chdir(sys.argv[1])
      log, count = os.open('log', os.O_RDWR | os.O_CREAT), 0
      while not os.path.exists(sys.argv[2]):
          os.write(log, b'%8d' % count)
          count += 1
          time.sleep(0.02)
      os.fsync(log)
      assert os.pread(log, 8 * count + 1, 0) == b''.join(b'%8d' % i for i in range(count))
      """;

  @BeforeAll
  static void start() throws Exception {
    start("orderly", 3);
  }

  @Test
  void writerAndSyncOnlyWait() throws Exception {
    Path mount = mounted(TestCluster.MOUNT);
    Path end = cluster.top().resolve("end");
    Process writer =
        new ProcessBuilder("python3", "-c", WRITER, mount.toString(), end.toString())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    try {
      Await.until("the writer writes", () -> mount.resolve("log").toFile().length() > 200);
      for (int number = 1; number <= 3; number++) {
        cluster.stop("storage-" + number);
      }
      Process sync = new ProcessBuilder("sync", "-d", mount.toString()).start();
      Await.until(
          "the mount says that it waits",
          () ->
              cluster
                  .ask("lock", "dump", "--output=json")
                  .json()
                  .at("/waiting/0/awaited")
                  .asString()
                  .equals("replicas"));
      for (int number = 1; number <= 3; number++) {
        cluster.startStorage(number);
      }
      assertThat(sync.waitFor()).isZero();
      Files.createFile(end);
      assertThat(writer.waitFor()).isZero();
    } finally {
      writer.destroyForcibly();
    }
    provesEqual();
  }
}
