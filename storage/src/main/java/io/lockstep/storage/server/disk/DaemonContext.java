package io.lockstep.storage.server.disk;

import io.lockstep.core.Agent;
import io.lockstep.core.Member;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.heal.HealRate;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.storage.store.Layers;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * The objects that all parts of a daemon share. Immutable.
 *
 * @param replicas the LIVE replicas by set. Written by the control agent, read by all threads
 * @param healRate confined to the control agent
 */
public record DaemonContext(
    StorageDaemonOptions options,
    StorageDirectory data,
    ReplicaDb db,
    ReplicaDirectory directories,
    Layers layers,
    DiskSpace space,
    Agent control,
    List<DiskAgent> disks,
    Executor io,
    PeerDirectory peers,
    DaemonCounters counters,
    Map<Long, Replica> replicas,
    HealRate healRate) {

  /** The agent that owns the object. */
  public DiskAgent disk(long inode) {
    // Inode ids are consecutive. Mixing them gives each agent an equal share.
    int mixed = Long.hashCode(inode * 0x9E3779B97F4A7C15L);
    return disks.get(Math.floorMod(mixed >>> 8, disks.size()));
  }

  /**
   * Another member of a replica's set, or null if it is away. If another daemon has its address by
   * now, calls fail.
   */
  public @Nullable Peer member(Replica replica, int id, String address) {
    Member member = replica.view().config().member(id);
    return member == null || address.isEmpty() ? null : peers.daemon(address, member.daemon());
  }

  /** Continues on the control agent. Never refused, since an accepted operation waits for it. */
  public void toControl(Runnable task) {
    control.schedule(0, task);
  }

  /** Runs blocking work. Returns false if the daemon is closing. */
  public boolean onIo(Runnable task) {
    try {
      io.execute(task);
      return true;
    } catch (RejectedExecutionException _) {
      return false;
    }
  }

  public long nowNs() {
    return control.clock().nowNs();
  }
}
