package io.lockstep.storage.server;

import io.lockstep.core.MemberMode;
import io.lockstep.core.Totals;
import io.lockstep.storage.heal.Healer;
import io.lockstep.storage.registry.ReplicaRecord;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.repair.HealRunner;
import io.lockstep.storage.server.replicas.ReplicaCensus;
import io.lockstep.storage.server.replicas.StampRecorder;
import io.lockstep.storage.store.LinkedLayers;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ListActivityReply;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** The state of a daemon's replicas, as registration and heartbeats report it. Immutable. */
final class ReplicaRows {
  private ReplicaRows() {}

  /** Called on the control agent. */
  static List<ReplicaRow> of(
      DaemonContext context,
      ReplicaLifecycle replicas,
      Map<Long, HealRunner> heals,
      ReplicaCensus census,
      StampRecorder stamps) {
    List<ReplicaRow> rows = new ArrayList<>();
    for (ReplicaRecord record : replicas.records()) {
      ReplicaRow.Builder row =
          ReplicaRow.newBuilder()
              .setSet(record.set())
              .setVolume(record.volume())
              .setInStepStamp(stamps.inStepAt(record.set()))
              .setState(record.state().name());
      Replica replica = context.replicas().get(record.set());
      if (replica != null) {
        fill(row.setCounting(census.isCounting()), replica);
        row.setProven(replica.proof.holds(replica.view().config(), context.nowNs()));
        if (replica.view().mode() != MemberMode.RW) {
          replica.stalls.rows(context.nowNs()).forEach(row::setHealStall);
        } else {
          // No heal comes to a member in step, and no lease may end unclean either (I14).
          context
              .counters()
              .objects
              .stoppedInodes(replica.set)
              .limit(Healer.MISSING_MAX)
              .forEach(row::addMissingInodes);
        }
      }
      if (!record.whole()) {
        // The rebuild may end before the next heartbeat, and the master would show this row.
        row.setScrub(row.getScrub().toBuilder().setRebuilt(true));
      }
      HealRunner heal = heals.get(record.set());
      if (heal != null) {
        row.setHealing(true)
            .setHealDone(heal.objectsDone())
            .setHealTotal(heal.objectsFound())
            .setHealCopiedBytes(heal.copiedBytes())
            .setHealMs(heal.ageMs());
      }
      LinkedLayers.Common common = context.layers().linked().common().get(record.set());
      if (common != null) {
        row.setKinSet(common.kin()).setCommonBytes(common.bytes());
      }
      rows.add(row.build());
    }
    replicas.failures().forEach((set, reason) -> rows.add(failed(set, reason)));
    return rows;
  }

  /** The answer to {@code ListActivity}. */
  static Reply activity(DaemonContext context) {
    ListActivityReply.Builder rows = ListActivityReply.newBuilder();
    for (Replica replica : context.replicas().values()) {
      Totals totals = Totals.sum(replica.requests.totals().values());
      rows.putRows(replica.set, Convert.message(totals, context.nowNs()));
    }
    return Reply.newBuilder().setListActivity(rows).build();
  }

  private static ReplicaRow failed(long set, String reason) {
    return ReplicaRow.newBuilder().setSet(set).setState("FAILED").setNote(reason).build();
  }

  private static void fill(ReplicaRow.Builder row, Replica replica) {
    if (replica.isLost()) {
      row.setState("LOST");
    }
    long allocatedBytes = replica.allocatedBytes.get();
    if (allocatedBytes >= 0) {
      row.setAllocatedBytes(allocatedBytes);
    }
    List<Long> missing = replica.missing.inodes();
    row.setEpoch(replica.view().epoch())
        .setMember(replica.view().member())
        .setMissingObjects(missing.size())
        .addAllMissingInodes(missing.stream().limit(Healer.MISSING_MAX).toList())
        .setObjects(Math.max(0, replica.objects.sum()))
        .setDirty(Math.max(0, replica.dirty.sum()))
        .setPending(Math.max(0, replica.pending.sum()))
        .setBytes(Math.max(0, replica.bytes.sum()))
        .setHealBytes(replica.healedBytes.sum())
        .setSettleLeftBytes(replica.settleLeftBytes.sum())
        .setNote(replica.note())
        .setUnlistable(replica.unlistable.get())
        .setScrub(replica.scrub.row());
  }
}
