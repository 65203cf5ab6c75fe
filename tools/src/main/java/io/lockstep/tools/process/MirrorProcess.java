package io.lockstep.tools.process;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.mirror.MirrorService;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Runs the process {@code lockstep mirror run}. Immutable. */
public final class MirrorProcess {
  private MirrorProcess() {}

  /** Returns without waiting for either cluster. */
  public static void start(
      MirrorService.OwnCluster cluster,
      @Nullable Path readyFile,
      @Nullable Path logFile,
      Lifetime lifetime)
      throws IOException, UserError {
    cluster.find().requireServer();
    ProcessLog.toFile(logFile);
    Thread.setDefaultUncaughtExceptionHandler(Fatal.INSTANCE::onUncaught);
    lifetime.closes(new MirrorService(cluster, Fatal.INSTANCE).start());
    Ready.write(ClusterDirectory.MIRROR, "-", readyFile);
  }
}
