package io.lockstep.tools.cli.options;

import io.lockstep.core.IoReason;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Chooses the quickstart for commands that name no cluster: the latest one that was started and not
 * stopped. If there are several, the command prints which one it uses; a destructive command fails
 * until the user names one. Immutable.
 */
public final class ClusterChoice {
  private ClusterChoice() {}

  /**
   * @param destroys whether the command deletes or stops something that others may need
   */
  public static Optional<ClusterDirectory> latest(PrintWriter err, boolean destroys)
      throws UserError {
    List<ClusterDirectory> started;
    try {
      started = ClusterDirectory.started();
    } catch (IOException e) {
      throw UserError.failed("the list of quickstarts: %s", IoReason.withFile(e));
    }
    if (started.isEmpty()) {
      return Optional.empty();
    }
    ClusterDirectory latest = started.getLast();
    if (started.size() > 1) {
      String all =
          started.stream()
              .map(each -> "--dir " + Shell.quote(each.top()))
              .collect(Collectors.joining(" or "));
      if (destroys) {
        throw UserError.misuse("which cluster? there are several: give %s", all);
      }
      err.println(
          "lockstep: the cluster in "
              + Shell.quote(latest.top())
              + ", the latest of several: "
              + all);
      err.flush();
    }
    return Optional.of(latest);
  }
}
