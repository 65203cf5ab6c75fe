package io.lockstep.csi.cluster;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import java.nio.file.Path;

/** Finds the cluster as other commands do, and has their rights. Immutable. */
public final class OperatorLogin implements ClusterLogin {
  private static final String OWNER = "csi";

  private final ClusterOptions options;
  private final ClusterAddress first;

  public OperatorLogin(ClusterOptions options) throws UserError {
    this.options = options;
    this.first = options.find();
  }

  /** Follows the masters of a named directory, but never moves on to a later quickstart. */
  private ClusterAddress address() throws UserError {
    return options.words().isEmpty() ? first : options.find();
  }

  @Override
  public VolumeClient connect() throws UserError {
    return new VolumeClient(AdminConnection.open(address()), OWNER);
  }

  @Override
  public ClusterAddress forMount(long volume, Path certificate) throws UserError {
    return address();
  }
}
