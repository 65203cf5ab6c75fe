package io.lockstep.metadata.server.sets;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.metadata.placement.Plan;
import io.lockstep.metadata.sets.PlacementRules.Step;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.MoveRow;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.ScrubRow;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Predicate;

/** Describes for people how far repairs and moves are. Confined to the master agent. */
final class MoveRows {
  private final Daemons daemons;
  private final long nowNs;

  MoveRows(Daemons daemons, long nowNs) {
    this.daemons = daemons;
    this.nowNs = nowNs;
  }

  /**
   * A row for each member that is to leave, and for each set with too few members.
   *
   * @param awaited the daemons whose drain waits for the replicas of deleted volumes. No other row
   *     shows such a replica, and none shows it as held up (P48).
   */
  ListMovesReply.Builder of(Plan plan, Map<Long, LoggedSet> sets, Predicate<UUID> awaited) {
    List<MoveRow> repairs = new ArrayList<>();
    List<MoveRow> balancing = new ArrayList<>();
    List<MoveRow> surplus = new ArrayList<>();
    for (Plan.Change change : plan.changes()) {
      MoveRow.Builder row = row(change).setVolume(sets.get(change.set().id()).volume().getName());
      VolumeRecord volume = sets.get(change.set().id()).volume();
      if (volume.hasDeletion()) {
        boolean yields = Deletions.yields(volume);
        for (UUID daemon : change.leaving().stream().filter(awaited).toList()) {
          row.setWaitsFor(
              yields || row.getWaitsFor().isEmpty()
                  ? ""
                  : row.getWaitsFor() + Deletions.adviceIfHeld(volume));
          repairs.add(row.setDaemon(Convert.message(daemon)).setName(name(daemon)).build());
        }
        continue;
      }
      if (change.step() instanceof Step.Scrub) {
        surplus.add(row.build());
      }
      for (UUID daemon : change.leaving()) {
        row.setDaemon(Convert.message(daemon)).setName(name(daemon));
        (change.balancing() ? balancing : repairs).add(row.build());
      }
      if (change.leaving().isEmpty()
          && change.set().config().members().size() < change.set().replicas()) {
        repairs.add(row.build());
      }
    }
    repairs.sort(Comparator.comparing(row -> row.getSuccessor().isEmpty()));
    return ListMovesReply.newBuilder()
        .addAllMoves(repairs)
        .addAllBalancing(balancing)
        .addAllSurplus(surplus)
        .setHeldBecause(plan.heldBecause())
        .setRepairsLeft(repairs.size())
        .setMovesLeft(balancing.size() + plan.queuedMoves())
        .setBytesLeft(bytesLeft(repairs) + bytesLeft(balancing) + plan.queuedBytes());
  }

  boolean waits(Plan.Change change) {
    return !row(change).getWaitsFor().isEmpty();
  }

  private static long bytesLeft(List<MoveRow> rows) {
    return rows.stream().mapToLong(row -> row.getBytesTotal() - row.getBytesDone()).sum();
  }

  /** Holes and the blocks that versions share are not copied. */
  private static long takenBytes(ReplicaRow replica) {
    return replica.getAllocatedBytes() > 0
        ? Math.min(replica.getBytes(), replica.getAllocatedBytes())
        : replica.getBytes();
  }

  private MoveRow.Builder row(Plan.Change change) {
    SetConfig config = change.set().config();
    List<ReplicaRow> whole = config.readers().stream().map(m -> replica(config, m)).toList();
    long objects = whole.stream().mapToLong(ReplicaRow::getObjects).max().orElse(0);
    long bytes = whole.stream().mapToLong(MoveRows::takenBytes).max().orElse(0);
    MoveRow.Builder row =
        MoveRow.newBuilder().setSet(config.set()).setObjectsTotal(objects).setBytesTotal(bytes);
    if (change.step() instanceof Step.Scrub scrub) {
      return withScrub(row, config, scrub.awaited());
    }
    if (change.step() instanceof Step.Keep keep) {
      row.setWaitsFor(keep.waitsFor());
    }
    for (Member member : config.members()) {
      if (change.leaving().contains(member.daemon())) {
        continue;
      }
      if (!daemons.isAlive(member.daemon(), nowNs) && row.getWaitsFor().isEmpty()) {
        row.setWaitsFor(name(member.daemon()) + " does not answer");
      }
      if (member.mode() != MemberMode.RW) {
        ReplicaRow replica = replica(config, member);
        row.setSuccessor(name(member.daemon()))
            .setObjectsDone(Math.min(objects, replica.getHealDone()))
            .setBytesDone(
                Math.min(bytes, Math.max(replica.getAllocatedBytes(), replica.getHealBytes())));
      } else if (row.getSuccessor().isEmpty()
          && config.members().size() > change.set().replicas()
          && replica(config, member).getScrub().getRebuilt()) {
        // All is copied, and is being read back.
        row.setSuccessor(name(member.daemon())).setObjectsDone(objects).setBytesDone(bytes);
      }
    }
    return row;
  }

  private MoveRow.Builder withScrub(MoveRow.Builder row, SetConfig config, List<Member> awaited) {
    row.setObjectsDone(row.getObjectsTotal()).setBytesDone(row.getBytesTotal());
    for (Member member : awaited) {
      ReplicaRow replica = replica(config, member);
      ScrubRow scrub = replica.getScrub();
      row.setObjectsDone(
              scrub.getRunning() ? Math.min(row.getObjectsDone(), scrub.getObjectsDone()) : 0)
          .setBytesDone(
              scrub.getRunning() ? Math.min(row.getBytesDone(), scrub.getBytesDone()) : 0);
      if (!replica.hasProven()) {
        row.setWaitsFor(
            name(member.daemon()) + " has to be upgraded before it can vouch for its replica");
      } else if (scrub.getLostBlocks() + scrub.getPostponedBlocks() > 0) {
        row.setWaitsFor(name(member.daemon()) + " has damaged blocks that it could not repair");
      }
    }
    return row;
  }

  private String name(UUID id) {
    Daemon daemon = daemons.get(id);
    return daemon == null ? id.toString() : daemon.name();
  }

  private ReplicaRow replica(SetConfig config, Member member) {
    Daemon daemon = daemons.get(member.daemon());
    ReplicaRow row = daemon == null ? null : daemon.replica(config.set());
    return row == null ? ReplicaRow.getDefaultInstance() : row;
  }
}
