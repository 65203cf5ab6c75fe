package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import io.lockstep.wire.EpochJumps;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.ReplicaHistory;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetRecord;
import java.util.List;
import java.util.UUID;

/**
 * Saves a replica that may have writes which the sources of a restore lacked: it is newer, or of
 * another history (P31). Its set has gone on without its writes, so a heal would overwrite them.
 * Confined to the master agent.
 */
public record NewerReplicas(
    MasterContext context, Daemons daemons, ReplicaSets sets, OldCopies oldCopies) {
  /**
   * Has such replicas moved to quarantine. Until this returns OK, their daemon must not be
   * registered, because it would adopt the present configuration.
   */
  public Reply putAside(UUID daemon, List<ReplicaRow> replicas, List<ReplicaHistory> histories) {
    List<ReplicaRow> newer =
        replicas.stream().filter(replica -> isNewer(daemon, replica, histories)).toList();
    for (ReplicaRow replica : newer) {
      warn(daemon, replica);
      context.ask(
          daemon,
          OldCopies.putAside(replica),
          context.times().memberCallNs(),
          reply -> {
            if (Replies.isOk(reply)) {
              replace(daemon, replica.getSet());
            }
          });
    }
    return newer.isEmpty()
        ? Replies.OK
        : Replies.failure(
            ErrorCode.BUSY,
            "a replica that is newer than its restored set goes to quarantine first");
  }

  /** A further restore would wait for a member that has no replica. */
  private void replace(UUID daemon, long id) {
    SetRecord set = context.set(id);
    Member member = set == null ? null : Catalogue.config(set).memberOn(daemon);
    if (member != null && member.mode() == MemberMode.ERR) {
      context.ask(daemon, OldCopies.create(set), context.times().memberCallNs(), _ -> {});
    }
  }

  public boolean isAmong(UUID daemon, List<ReplicaRow> replicas, List<ReplicaHistory> histories) {
    return replicas.stream().anyMatch(replica -> isNewer(daemon, replica, histories));
  }

  private boolean isNewer(UUID daemon, ReplicaRow replica, List<ReplicaHistory> histories) {
    if (!EpochJumps.isBetween(replica.getEpoch(), sets.epoch(replica.getSet()))) {
      return false;
    }
    SetRecord set = context.set(replica.getSet());
    LogPosition history = Forks.historyOf(replica.getSet(), histories);
    return set != null
        && oldCopies.judge(set).judgeLate(daemon, replica, history) == Verdict.QUARANTINE;
  }

  private void warn(UUID id, ReplicaRow replica) {
    Daemon daemon = daemons.get(id);
    String name = daemon == null ? id.toString() : daemon.name();
    String text =
        "disk %s may have bytes that set %d lacks since the restore; see lockstep storage quarantine"
            .formatted(name, replica.getSet());
    context.warn("newer-replica-found", name, text, replica.getSet(), _ -> {});
  }
}
