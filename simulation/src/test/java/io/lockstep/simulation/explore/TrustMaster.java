package io.lockstep.simulation.explore;

import io.lockstep.core.DecisionTable;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.CopyJudge;
import io.lockstep.metadata.catalogue.PlacementOperations;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.metadata.sets.RestoreQuorum;
import io.lockstep.metadata.sets.TrustTable.Copy;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import io.lockstep.simulation.explore.TrustDaemon.Database;
import io.lockstep.wire.Convert;
import io.lockstep.wire.EpochJumps;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.LineageRecord;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SetRecord;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * The leader in a {@link TrustWorld}. Production's {@link CopyJudge}, {@link RestoreQuorum} and
 * {@link RestorePhase} decide, and this class carries their verdicts out. Confined to its world.
 */
final class TrustMaster {
  /** Each restore begins its stamps and indexes at a multiple of this. */
  private static final long ERA = 1000;

  private final DecisionTable<Verdict> table;
  private final List<TrustDaemon> daemons;
  private SetRecord set;
  private SetConfig config;
  private long[] remembered;

  /** By daemon, the epoch that it has reported to this restore. */
  private long[] reported;

  private long clusterStamp;
  long stamp = 10;

  /** One bit for each daemon that an operator has given up. */
  int gone;

  /** Only in the trial of versions: the writes that the log knows of. */
  int versions;

  TrustMaster(DecisionTable<Verdict> table, List<TrustDaemon> daemons, SetConfig first) {
    this.table = table;
    this.daemons = daemons;
    remembered = new long[daemons.size()];
    reported = new long[daemons.size()];
    store(SetRecord.newBuilder(), first);
  }

  TrustMaster(TrustMaster from, List<TrustDaemon> daemons) {
    this.daemons = daemons;
    table = from.table;
    set = from.set;
    config = from.config;
    remembered = from.remembered.clone();
    reported = from.reported.clone();
    clusterStamp = from.clusterStamp;
    stamp = from.stamp;
    gone = from.gone;
    versions = from.versions;
  }

  SetConfig config() {
    return config;
  }

  RestorePhase phase() {
    return RestorePhase.of(set);
  }

  TrustDaemon daemon(UUID id) {
    return daemons.get((int) id.getLeastSignificantBits());
  }

  boolean isGone(TrustDaemon daemon) {
    return (gone >> daemon.index & 1) != 0;
  }

  /** The members in step that answer. */
  List<TrustDaemon> serving() {
    return config.readers().stream()
        .map(each -> daemon(each.daemon()))
        .filter(TrustDaemon::answers)
        .toList();
  }

  CopyJudge judge() {
    return new CopyJudge(
        table,
        set,
        id -> {
          TrustDaemon daemon = daemon(id);
          boolean damaged = daemon.database != Database.SOUND;
          return new CopyJudge.Heard(
              daemon.registered, daemon.up && !daemon.registered, damaged, row(daemon));
        });
  }

  private static ReplicaRow row(TrustDaemon daemon) {
    boolean shown = daemon.up && daemon.replica != null && daemon.database != Database.DAMAGED;
    return shown ? daemon.replica.row() : null;
  }

  // ---- the log

  void log(SetConfig next) {
    ChangeSet change = PlacementOperations.change(config.epoch(), next, "").getChangeSet();
    RestorePhase.checkStep(set, change);
    store(set.toBuilder(), next);
  }

  private void store(SetRecord.Builder record, SetConfig next) {
    record.setConfig(Convert.message(next, Map.of()));
    set = record.setLastMember(PlacementOperations.lastMember(record.build())).build();
    config = next;
  }

  int nextMember() {
    return set.getLastMember() + 1;
  }

  void renumber(TrustDaemon daemon) {
    log(Catalogue.config(judge().renumber(daemon.id, "").getChangeSet().getConfig()));
  }

  /**
   * Turns a backup into the state with which the restored master begins, as {@code Restoring} does.
   */
  void onRestore(int count) {
    List<Member> all = config.members().stream().map(each -> each.with(MemberMode.RW, 0)).toList();
    store(
        reset(count * 16L * EpochJumps.LENGTH).clearFallbackEpoch(),
        new SetConfig(1, 0, config.minReplicas(), false, config.reopenedEpoch(), all));
    stamp = count * ERA;
    clusterStamp = 0;
    Arrays.fill(reported, 0);
  }

  /** As {@code Fallbacks} does. */
  void fallBack(Member source) {
    if (phase() != RestorePhase.SEARCHING) {
      long epoch = config.epoch() + EpochJumps.LENGTH;
      List<Member> only = List.of(source.with(MemberMode.RW, 0));
      store(
          reset(epoch),
          new SetConfig(1, epoch, config.minReplicas(), false, config.reopenedEpoch(), only));
    }
    long accepted = judge().heard().apply(source.daemon()).stamp();
    set = set.toBuilder().setFallbackEpoch(config.epoch()).setFallbackStamp(accepted).build();
  }

  private SetRecord.Builder reset(long restoredEpoch) {
    return set.toBuilder()
        .setRestoredEpoch(restoredEpoch)
        .clearFoundEpoch()
        .clearFoundStamp()
        .clearFoundHistory();
  }

  /** As {@code RestoredSets} does, beginning at this daemon. Returns false if the set waits. */
  boolean tryTakeOver(TrustDaemon first) {
    Map<UUID, Long> answered = new HashMap<>(Map.of(first.id, first.replica.inStep()));
    SetConfig newest = first.replica.config();
    for (SetConfig asked = null; !newest.equals(asked); ) {
      asked = newest;
      for (Member member : asked.members()) {
        TrustDaemon daemon = daemon(member.daemon());
        if (daemon.answers()) {
          answered.put(daemon.id, daemon.replica.inStep());
          newest =
              daemon.replica.config().epoch() > newest.epoch() ? daemon.replica.config() : newest;
        }
      }
    }
    Set<UUID> givenUp =
        daemons.stream().filter(this::isGone).map(each -> each.id).collect(Collectors.toSet());
    RestoreQuorum quorum = new RestoreQuorum(table, newest, answered, givenUp, clusterStamp, false);
    long found = newest.epoch();
    if (!quorum.hasSource()
        || !quorum.daemons(Verdict.WAIT).isEmpty()
        || daemons.stream()
            .anyMatch(each -> reported[each.index] > found && (each.up || !isGone(each)))) {
      return false;
    }
    long epoch = Math.max(set.getRestoredEpoch(), found + EpochJumps.LENGTH);
    List<Member> members = quorum.members(set.getLastMember());
    log(new SetConfig(1, epoch, newest.minReplicas(), false, 0, members));
    set =
        set.toBuilder()
            .setFoundEpoch(found)
            .setFoundStamp(quorum.latestStamp())
            .setFoundHistory(history(quorum.latestStamp()))
            .build();
    clusterStamp = 0;
    Arrays.fill(reported, 0);
    return true;
  }

  /** The logs between two restores share no entry, and none of them forks. */
  private static LogPosition history(long stamp) {
    LineageRecord.Builder lineage =
        LineageRecord.newBuilder().addIndexes(stamp / ERA * ERA).addTimesNs(1);
    return stamp == 0
        ? LogPosition.getDefaultInstance()
        : LogPosition.newBuilder().setLineage(lineage).setApplied(stamp).build();
  }

  // ---- registrations and heartbeats

  /**
   * Answers all running daemons until nothing is left to do.
   *
   * @param byStamps whether the log compares the stamps of directories (P30.2)
   */
  void hearAll(boolean byStamps) {
    for (TrustDaemon daemon : daemons) {
      boolean behind = byStamps && daemon.stamp < remembered[daemon.index];
      daemon.registered = daemon.up && !behind && daemon.database != Database.DAMAGED;
    }
    // A step for one old copy may free another that waits. The limit is for a changed table.
    boolean moved = true;
    for (int round = 0; moved && round < 3 * daemons.size(); round++) {
      moved = false;
      for (TrustDaemon daemon : daemons) {
        moved |= daemon.up && !daemon.registered && onOldCopy(daemon);
      }
    }
    daemons.stream().filter(each -> each.registered).forEach(this::onHeartbeat);
  }

  /** Whether a daemon that has found damage while it runs shall stop (P36.4). */
  boolean releases(TrustDaemon daemon) {
    return !judge().concerns(daemon.id, true)
        || judge().judge(daemon.id, Copy.FAILING, null) != Verdict.WAIT;
  }

  /** Returns false if the daemon waits. */
  private boolean onOldCopy(TrustDaemon daemon) {
    boolean damaged = daemon.database == Database.DAMAGED;
    Verdict verdict =
        judge().concerns(daemon.id, damaged)
            ? judge().judgeOld(daemon.id, row(daemon), damaged, false)
            : Verdict.KEEP;
    switch (verdict) {
      case HEAL -> renumber(daemon);
      case QUARANTINE -> daemon.putAside();
      case CREATE -> {
        if (damaged) {
          return false;
        }
        daemon.create(config);
      }
      case SOURCE, KEEP -> {
        if (damaged) {
          daemon.putAside();
        }
        daemon.database = Database.SOUND;
        daemon.registered = true;
      }
      default -> {
        return false;
      }
    }
    return true;
  }

  private void onHeartbeat(TrustDaemon daemon) {
    daemon.stamp = stamp;
    remembered[daemon.index] = stamp;
    TrustDaemon.Replica replica = daemon.replica;
    if (phase() == RestorePhase.SEARCHING) {
      if (replica != null) {
        reported[daemon.index] = Math.max(reported[daemon.index], replica.config().epoch());
        clusterStamp = Math.max(clusterStamp, replica.inStep());
      }
      return;
    }
    boolean late =
        replica != null && EpochJumps.isBetween(replica.config().epoch(), config.epoch());
    if (late
        && judge().judgeLate(daemon.id, replica.row(), history(replica.inStep()))
            == Verdict.QUARANTINE) {
      daemon.putAside();
    }
    Member member = config.memberOn(daemon.id);
    if (member == null) {
      // A daemon that has left deletes its replica, unless that is from before a restore or
      // fallback.
      if (config.open() && late) {
        daemon.putAside();
      } else if (config.open()) {
        daemon.replica = null;
      }
    } else if (daemon.replica != null) {
      daemon.adopt(config);
    } else if (!member.takesWrites()) {
      daemon.create(config);
    }
  }

  void describe(StringBuilder text) {
    TrustDaemon.describe(text.append(phase()).append(' '), config);
    text.append(" s").append(stamp).append(Arrays.toString(remembered)).append(" g").append(gone);
    text.append(" r").append(set.getRestoredEpoch()).append(" m").append(set.getLastMember());
    text.append(" f").append(set.getFoundEpoch()).append('/').append(set.getFoundStamp());
    if (set.hasFallbackEpoch() && set.getFallbackEpoch() == config.epoch()) {
      text.append(" accepted ").append(set.getFallbackStamp());
    }
    text.append(" v").append(versions).append(Arrays.toString(reported)).append(clusterStamp);
  }
}
