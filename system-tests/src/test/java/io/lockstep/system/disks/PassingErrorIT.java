package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * A file comes back by itself from an error that all its real daemons meet in one write (I14). In
 * the gate, PassingErrorTest shows this.
 */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs(FUSE)
class PassingErrorIT {
  private static final int LATE_BLOCK = 1 << 19;

  @Test
  void allDaemonsLackDescriptorsForOneWrite() throws Exception {
    try (TestCluster cluster = TestCluster.start("passing-error", 3)) {
      cluster.createVolume("v", 3);
      Path file = cluster.mount("writer", "v").resolve("file");
      Path elsewhere = cluster.mount("reader", "v", "timeout=60s").resolve("file");
      byte[] bytes = new byte[1 << 20];
      new Random(1).nextBytes(bytes);
      Files.write(file, bytes);
      assertThat(cluster.ask("snapshot", "create", "v", "s").exitCode()).isZero();
      List<Long> daemons = new ArrayList<>();
      for (int number = 1; number <= 3; number++) {
        daemons.add(cluster.process(TestCluster.storage(number)).pid());
      }
      String limit =
          TestCluster.shell("prlimit --pid $1 --nofile --output SOFT --noheadings", daemons.get(0));

      try (FileChannel writer = FileChannel.open(file, StandardOpenOption.WRITE)) {
        // The old version is kept now. The next write must open a layer for the rest of its block.
        rewrite(writer, bytes, 0);
        limitDescriptors(daemons, "3");
        try {
          assertThatIOException().isThrownBy(() -> rewrite(writer, bytes, LATE_BLOCK));
        } finally {
          limitDescriptors(daemons, limit.strip());
        }
      }

      assertThat(elsewhere).hasBinaryContent(bytes);
      Files.writeString(file, "more", StandardOpenOption.APPEND, StandardOpenOption.SYNC);
      cluster.awaitInStep();
      assertThat(cluster.ask("volume", "check", "v").exitCode()).isZero();
      assertThat(cluster.directory().logFile("master"))
          .content()
          .contains("have failed a write or sync");
    }
  }

  /** Writes bytes that the file has already, so it is the same whether or not they arrive. */
  private static void rewrite(FileChannel writer, byte[] bytes, int offset) throws IOException {
    writer.write(ByteBuffer.wrap(bytes, offset, 100), offset);
    writer.force(false);
  }

  private static void limitDescriptors(List<Long> daemons, String soft) throws IOException {
    for (long pid : daemons) {
      TestCluster.shell("prlimit --pid $1 --nofile=$2:", pid, soft);
    }
  }
}
