package io.lockstep.fs.client;

import io.lockstep.core.Agent;
import io.lockstep.core.Clock;
import io.lockstep.core.Times;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.locks.LockDelegationRules;
import io.lockstep.fs.vfs.Names;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.Request;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What a reproduction or the simulator can change in a {@link MountClient}. Immutable. */
public interface MountRules {
  default Times times() {
    return Times.DEFAULT;
  }

  default EagerLockHooks lockSeam() {
    return EagerLockHooks.PRODUCTION;
  }

  default LockDelegationRules lockDelegation() {
    return LockDelegationRules.PRODUCTION;
  }

  /** The connection of the files to master and lockd. */
  default Peer master(Peer master, Agent agent) {
    return master;
  }

  default Contents contents(Contents contents) {
    return contents;
  }

  default Names names(Clock clock, Consumer<Request> tell, @Nullable ChangeQueue queue) {
    return new Names(clock, times(), tell, queue);
  }

  default void onSessionEnded(String reason) {}
}
