package io.lockstep.fs.calls;

import io.lockstep.replication.session.Awaited;
import io.lockstep.wire.message.MountWait;
import java.util.concurrent.TimeUnit;

/**
 * The calls of a mount that have been waiting for the cluster for a second or more. Immutable.
 *
 * @param what the oldest of them waits for
 * @param sinceNs when that call began, by {@code nowNs} of the mount's clock
 * @param calls how many there are
 */
public record Waiting(Awaited what, long sinceNs, int calls) {
  public MountWait message(long nowNs) {
    MountWait.Awaited awaited =
        switch (what) {
          case MASTER -> MountWait.Awaited.MASTER;
          case LEASE -> MountWait.Awaited.LEASE;
          case REPLICAS -> MountWait.Awaited.REPLICAS;
        };
    return MountWait.newBuilder()
        .setWhat(awaited)
        .setAgeMs(TimeUnit.NANOSECONDS.toMillis(nowNs - sinceNs))
        .setCalls(calls)
        .build();
  }
}
