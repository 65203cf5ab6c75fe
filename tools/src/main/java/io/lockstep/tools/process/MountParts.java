package io.lockstep.tools.process;

import io.lockstep.core.Agent;
import io.lockstep.fs.client.MountRules;
import io.lockstep.fs.fuse.Mount;
import io.lockstep.fs.fuse.MountFailed;
import io.lockstep.fs.fuse.MountOptions;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.PeerDirectory;

/**
 * The parts of a mount that a reproduction can replace. The default methods return the production
 * parts. Immutable.
 */
public interface MountParts extends MountRules {
  MountParts PRODUCTION = new MountParts() {};

  /** All connections of the mount. */
  default PeerDirectory peers(PeerDirectory peers, Agent agent) {
    return peers;
  }

  /** Mounts, for a mount that ends with its process. */
  default Mount mount(MountOptions options, Vfs vfs) throws MountFailed {
    return Mount.mount(options, vfs);
  }
}
