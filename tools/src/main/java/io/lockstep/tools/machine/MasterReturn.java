package io.lockstep.tools.machine;

import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.wire.identity.Authority;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What a server does around the restore of its master's directory. If it had no master before, the
 * cluster's master gets a new address. If no signing key was left, it gets a new certificate.
 * Immutable.
 */
public record MasterReturn(ClusterDirectory directory, MachineFile self, boolean moves) {
  /** Empty unless {@code data} is the directory for the master of a server of this cluster. */
  public static Optional<MasterReturn> into(Path data, long cluster) throws IOException, UserError {
    ClusterDirectory directory = new ClusterDirectory(data.resolve(".."));
    KnownMasters known = new KnownMasters(directory);
    if (!directory.hasJoined()
        || directory.isClient()
        || !data.toAbsolutePath().normalize().equals(known.own())
        || known.cluster() != cluster) {
      return Optional.empty();
    }
    MachineFile self = MachineFile.read(directory.machineFile());
    boolean moves = !List.of(directory.masterAddress().split(",")).contains(self.masterAddress());
    return Optional.of(new MasterReturn(directory, self, moves));
  }

  /** After {@link #finish}, the master could no longer notice another leader when it starts. */
  public void refuseBesideLeader() throws IOException, UserError {
    if (moves && new KnownMasters(directory).hasLeader()) {
      throw UserError.failed(
          "nothing was restored, because a master leads this cluster, with newer metadata; to run one more here: lockstep master add");
    }
  }

  /** Prepares the next start. Returns what the other machines have to do after that. */
  public List<String> finish(Restore restored) throws IOException, UserError, Outcome {
    List<String> steps = new ArrayList<>();
    if (moves || restored.hasNewAuthority()) {
      // They know only the former addresses and certificate.
      new LocalCluster(directory, LocalCluster.launcher(), false, Map.of()).stop(directory.roles());
      new KnownMasters(directory).replace(List.of(self.masterAddress()));
    }
    if (restored.hasNewAuthority()) {
      Enrolment.first(
          Authority.of(restored.authority().orElseThrow()),
          SecretFile.read(directory.secretFile()).holder(),
          directory);
      steps.addAll(KeySearch.JOIN_AGAIN);
      steps.add("if volumes are mounted here, run lockstep cluster stop before the start");
    } else if (moves) {
      steps.add("the master has a new address; when it runs, " + tellOthers(self));
    }
    return steps;
  }

  static String tellOthers(MachineFile master) {
    return "on each other server and client: lockstep cluster start --masters "
        + Shell.quote(master.masterAddress());
  }
}
