package io.lockstep.storage.server;

import io.lockstep.core.MemberMode;
import io.lockstep.core.Totals;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.wire.message.DiskInodes;
import io.lockstep.wire.message.ReplicaRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * What a storage daemon is doing, for metrics. Immutable.
 *
 * @param heard whether a master has answered the last heartbeat
 * @param freeBytes what clients may fill
 */
public record StorageReport(
    boolean heard,
    long capacityBytes,
    long freeBytes,
    List<OfReplica> replicas,
    DiskInodes inodes) {
  /**
   * A replica that is live, or could not be created. Immutable.
   *
   * @param requests reads, writes and syncs, by kind
   */
  public record OfReplica(ReplicaRow row, boolean inStep, Map<String, Totals> requests) {}

  /** Called on the control agent. */
  static StorageReport of(DaemonContext context, boolean heard, List<ReplicaRow> rows) {
    List<OfReplica> replicas = new ArrayList<>();
    for (ReplicaRow row : rows) {
      Replica replica = context.replicas().get(row.getSet());
      if (replica != null) {
        boolean inStep = replica.view().mode() == MemberMode.RW && !replica.isLost();
        replicas.add(new OfReplica(row, inStep, replica.requests.totals()));
      } else if (row.getState().equals("FAILED")) {
        replicas.add(new OfReplica(row, false, Map.of()));
      }
    }
    DiskSpace space = context.space();
    return new StorageReport(
        heard,
        space.capacityBytes(),
        space.availableBytes(context.nowNs()),
        List.copyOf(replicas),
        space.inodes().available());
  }
}
