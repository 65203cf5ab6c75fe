package io.lockstep.tools.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.ProcessIdentity;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalClusterTest {
  @Test
  void stepIsRepeatedOnlyWhileItTimesOut(@TempDir Path top) {
    LocalCluster cluster = new LocalCluster(new ClusterDirectory(top), top, false, Map.of());
    Iterator<ErrorCode> answers =
        List.of(ErrorCode.TIMED_OUT, ErrorCode.TIMED_OUT, ErrorCode.EXISTS).iterator();
    LocalCluster.Step step =
        () -> {
          ErrorCode code = answers.next();
          throw new Outcome(code, code.name());
        };
    assertThatThrownBy(() -> cluster.repeatWhileSlow(step)).hasMessageContaining("EXISTS");
  }

  @Test
  void busyProcessStopsTheTimeOnlyIfAwaitedOrStartedByThisCommand(@TempDir Path top)
      throws Exception {
    ClusterDirectory directory = new ClusterDirectory(top);
    LocalCluster cluster = new LocalCluster(directory, top, false, Map.of());
    Files.createDirectories(directory.run());
    // The thread that looks at this process is running.
    directory.records().started("storage-1", ProcessIdentity.current());
    long timeoutNs = TimeUnit.MINUTES.toNanos(1);
    long laterNs = System.nanoTime() + 10 * timeoutNs;
    assertThat(cluster.deadline(timeoutNs, "master").isOver(laterNs)).isTrue();
    assertThat(cluster.deadline(timeoutNs, "storage-1").isOver(laterNs)).isFalse();

    Process child = new ProcessBuilder("sh", "-c", "echo; while :; do :; done").start();
    try {
      assertThat(child.getInputStream().read()).isEqualTo('\n');
      directory.records().started("storage-2", ProcessIdentity.of(child.pid()).orElseThrow());
      assertThat(cluster.deadline(timeoutNs, "master").isOver(laterNs)).isFalse();
    } finally {
      child.destroyForcibly().waitFor();
    }
  }

  @Test
  void daemonThatWaitsForADeadMasterIsNotBlamed(@TempDir Path top) throws Exception {
    Path launcher =
        Files.writeString(
            top.resolve("launcher"),
            "#!/bin/sh\n[ $1 = master ] || exec sleep 60\necho 'lockstep: no room'\n");
    Files.setAttribute(launcher, "unix:mode", 0700);
    LocalCluster cluster = new LocalCluster(new ClusterDirectory(top), launcher, false, Map.of());
    cluster.startMaster(0);
    cluster.startStorage("storage-1", "127.0.0.1:1");
    try {
      assertThatThrownBy(() -> cluster.awaitReady("storage-1", TimeUnit.SECONDS.toNanos(20)))
          .hasMessage("master has stopped: no room");
    } finally {
      cluster.stop(List.of("storage-1"));
    }
  }
}
