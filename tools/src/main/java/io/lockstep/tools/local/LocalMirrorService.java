package io.lockstep.tools.local;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Starts the mirror service of a machine or quickstart. The service keeps nothing on disk: its
 * empty directory only says that it runs here. Confined to its caller.
 */
public record LocalMirrorService(LocalCluster cluster, Consumer<String> progress) {
  private static final long READY_NS = TimeUnit.SECONDS.toNanos(60);

  /** The options of {@code mirror run}, without those that name its files. */
  public List<String> options() {
    return List.of("--dir=" + cluster.directory().top());
  }

  /** Whether the service should run here, and does not. */
  public boolean needsStart() throws IOException {
    return isWanted() && cluster.live(ClusterDirectory.MIRROR).isEmpty();
  }

  public void maybeStart() throws IOException {
    if (needsStart()) {
      progress.accept("starting the mirror service");
      cluster.start(ClusterDirectory.MIRROR, List.of("mirror", "run"), options());
    }
  }

  /** The service is ready without a master. */
  public void maybeAwait() throws IOException, UserError {
    if (isWanted()) {
      cluster.awaitReady(ClusterDirectory.MIRROR, READY_NS);
    }
  }

  private boolean isWanted() {
    return Files.exists(cluster.directory().data(ClusterDirectory.MIRROR));
  }
}
