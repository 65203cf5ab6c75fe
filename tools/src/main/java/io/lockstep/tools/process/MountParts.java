package io.lockstep.tools.process;

import io.lockstep.core.Agent;
import io.lockstep.fs.fuse.Mount;
import io.lockstep.fs.fuse.MountFailed;
import io.lockstep.fs.fuse.MountOptions;
import io.lockstep.fs.vfs.Contents;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;

/**
 * The parts of a mount that a reproduction can replace. The default methods return the production
 * parts. Immutable.
 */
public interface MountParts {
  MountParts PRODUCTION = new MountParts() {};

  default EagerLockHooks lockSeam() {
    return EagerLockHooks.PRODUCTION;
  }

  /** All connections of the mount. */
  default PeerDirectory peers(PeerDirectory peers, Agent agent) {
    return peers;
  }

  /** The connection of the files to master and lockd. */
  default Peer master(Peer master, Agent agent) {
    return master;
  }

  default Contents contents(Contents contents) {
    return contents;
  }

  /** Mounts, for a mount that ends with its process. */
  default Mount mount(MountOptions options, Vfs vfs) throws MountFailed {
    return Mount.mount(options, vfs);
  }
}
