package io.lockstep.csi.cluster;

import io.lockstep.core.Outcome;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterAddress;
import java.io.IOException;
import java.nio.file.Path;

/** The credentials of the driver and of its mounts. Any thread may use it. */
public interface ClusterLogin {
  /** For one call. */
  VolumeClient connect() throws UserError, Outcome, IOException;

  /** The id of a volume that exists, and that the driver may mount. */
  default long idOf(VolumeHandle volume) throws UserError, Outcome, IOException {
    try (VolumeClient cluster = connect()) {
      return cluster.get(volume).getVolume();
    }
  }

  /**
   * What a mount of this volume needs.
   *
   * @param certificate the file for a certificate of the mount's own, if it gets one
   */
  ClusterAddress forMount(long volume, Path certificate) throws UserError, Outcome, IOException;
}
