package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.EventOperations;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.catalogue.RestoreQuorum;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetRecord;
import java.util.List;
import java.util.UUID;

/**
 * Saves a replica that was away during a restore, and is newer than all that the restore has found
 * (P31). Its set has gone on without its writes, so a heal would overwrite them. Confined to the
 * master agent.
 */
public record NewerReplicas(MasterContext context, Daemons daemons, ReplicaSets sets) {
  /**
   * Has such replicas moved to quarantine. Until this returns OK, their daemon must not learn the
   * present configuration: its own epoch is the only evidence.
   */
  public Reply putAside(UUID daemon, List<ReplicaRow> replicas) {
    List<ReplicaRow> newer = replicas.stream().filter(this::isNewer).toList();
    for (ReplicaRow replica : newer) {
      warn(daemon, replica);
      context.ask(daemon, OldCopies.putAside(replica), context.times().memberCallNs(), reply -> {});
    }
    return newer.isEmpty()
        ? Replies.OK
        : Replies.failure(
            ErrorCode.BUSY,
            "a replica that is newer than its restored set goes to quarantine first");
  }

  public boolean isAmong(List<ReplicaRow> replicas) {
    return replicas.stream().anyMatch(this::isNewer);
  }

  private boolean isNewer(ReplicaRow replica) {
    if (replica.getEpoch() >= sets.epoch(replica.getSet())) {
      return false;
    }
    SetRecord set = context.catalogue(catalogue -> catalogue.set(replica.getSet()));
    return set != null
        && set.getFoundEpoch() != 0
        && (replica.getEpoch() > set.getFoundEpoch()
            || replica.getInStepStamp() - set.getFoundStamp() > RestoreQuorum.LAG_MAX)
        && replica.getEpoch() < set.getRestoredEpoch();
  }

  private void warn(UUID id, ReplicaRow replica) {
    Daemons.Daemon daemon = daemons.get(id);
    String name = daemon == null ? id.toString() : daemon.name();
    String text =
        "disk %s was away during the restore, and may have newer bytes than set %d serves; see lockstep storage quarantine"
            .formatted(name, replica.getSet());
    context.log(
        EventOperations.once(
            EventTable.warning("newer-replica-found", name, text),
            replica.getSet(),
            context.wallTimeNs()),
        reply -> {});
  }
}
