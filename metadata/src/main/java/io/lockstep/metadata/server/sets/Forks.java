package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.InodeOrigins;
import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChooseHistory;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.ForkedReplica;
import io.lockstep.wire.message.LineageRecord;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.ReplicaHistory;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;

/**
 * Keeps a restored set closed while one of its replicas has a history that has forked from another
 * one, until an operator has chosen (P31). Epochs and stamps cannot decide that, since each history
 * has counted its own.
 *
 * <p>A choice is not logged. A new leader asks again for the sets that were not taken over.
 *
 * <p>Confined to the master agent.
 */
public final class Forks {
  private final MasterContext context;

  /** By set and daemon, the log under which the replica was last in step. */
  private final Map<Long, Map<UUID, LogPosition>> histories = new TreeMap<>();

  /**
   * The furthest position of each lineage. Those of other sets count, too, because all sets share
   * the inode numbers.
   */
  private final Map<LineageRecord, LogPosition> known = new HashMap<>();

  private final Map<Long, LogPosition> chosen = new HashMap<>();
  private List<LogPosition> ofNames = List.of();

  Forks(MasterContext context) {
    this.context = context;
  }

  /** What a daemon has told about its replica of this set; empty if it was never in step. */
  static LogPosition historyOf(long set, List<ReplicaHistory> told) {
    return told.stream()
        .filter(history -> history.getSetsList().contains(set))
        .map(ReplicaHistory::getLog)
        .findAny()
        .orElse(LogPosition.getDefaultInstance());
  }

  /** A heartbeat has shown a replica of a set that is unknown, or for which a restore searches. */
  public void onFound(UUID daemon, long set, List<ReplicaHistory> told) {
    if (known.isEmpty()) {
      ofNames = Objects.requireNonNullElse(context.read(InodeOrigins::of), List.of());
      ofNames.forEach(this::learn);
      Objects.requireNonNullElse(context.catalogue(Catalogue::sets), List.<SetRecord>of())
          .forEach(taken -> learn(taken.getFoundHistory()));
    }
    LogPosition history = historyOf(set, told);
    histories.computeIfAbsent(set, _ -> new TreeMap<>()).put(daemon, history);
    learn(history);
  }

  private void learn(LogPosition log) {
    known.merge(
        log.getLineage(), log, (one, other) -> one.getApplied() > other.getApplied() ? one : other);
  }

  /** Forgets all other sets. */
  void retain(Set<Long> sets) {
    histories.keySet().retainAll(sets);
    chosen.keySet().retainAll(sets);
  }

  LogPosition history(long set, UUID daemon) {
    return of(set).getOrDefault(daemon, LogPosition.getDefaultInstance());
  }

  /** Whether the set waits for an operator. One choice may leave two of three histories. */
  boolean needsChoice(long set) {
    List<LogPosition> left =
        of(set).keySet().stream()
            .filter(daemon -> !isRejected(set, daemon))
            .map(daemon -> history(set, daemon))
            .toList();
    Collection<LogPosition> rivals = chosen.containsKey(set) ? left : known.values();
    return left.stream().anyMatch(history -> hasRival(history, rivals));
  }

  /** Whether the operator has chosen a history that this replica does not have. */
  boolean isRejected(long set, UUID daemon) {
    return chosen.containsKey(set)
        && of(set).containsKey(daemon)
        && !isOnSideOf(history(set, daemon), chosen.get(set));
  }

  /** A replica from before the fork is on no side: it may have a configuration of either. */
  private boolean isOnSideOf(LogPosition history, LogPosition choice) {
    return hasRival(history, known.values()) && Lineage.areOneHistory(history, choice);
  }

  private static boolean hasRival(LogPosition history, Collection<LogPosition> others) {
    return others.stream().anyMatch(other -> Lineage.haveForked(history, other));
  }

  /** Applies to each waiting set of the volume that has a replica with the daemon's history. */
  public Reply choose(ChooseHistory order) {
    VolumeRecord volume = context.catalogue(catalogue -> catalogue.volume(order.getVolume()));
    List<Long> sets =
        volume == null
            ? List.of()
            : volume.getSetsList().stream().filter(this::isUndecided).toList();
    LogPosition choice =
        sets.stream()
            .map(set -> history(set, Convert.uuid(order.getDaemon())))
            .filter(history -> hasRival(history, known.values()))
            .max(Comparator.comparingLong(LogPosition::getApplied))
            .orElse(null);
    if (choice == null) {
      return Replies.failure(
          ErrorCode.NOT_FOUND,
          "this disk has no forked replica of volume '" + order.getVolume() + "'");
    }
    if (hasRival(choice, ofNames) && !order.getForce()) {
      return Replies.failure(
          ErrorCode.CONFLICT,
          "the restored metadata has files of another history, so files that are newer than the fork may be lost or get each other's bytes: restore from a backup or snapshot from before the fork, or accept that with --force");
    }
    sets.stream()
        .filter(set -> of(set).values().stream().anyMatch(history -> isOnSideOf(history, choice)))
        .forEach(set -> chosen.put(set, choice));
    return Replies.OK;
  }

  /** The replicas among which an operator can choose. */
  public List<ForkedReplica> rows() {
    return histories.keySet().stream()
        .filter(this::isUndecided)
        .flatMap(set ->
            of(set).keySet().stream()
                .filter(daemon -> hasRival(history(set, daemon), known.values()))
                .map(daemon -> row(set, daemon)))
        .toList();
  }

  private ForkedReplica row(long set, UUID id) {
    DaemonRecord daemon = context.catalogue(catalogue -> catalogue.daemon(id));
    LineageRecord lineage = history(set, id).getLineage();
    return ForkedReplica.newBuilder()
        .setSet(set)
        .setDaemon(Convert.message(id))
        .setName(daemon == null || daemon.getName().isEmpty() ? id.toString() : daemon.getName())
        .setUsedNs(lineage.getTimesNs(lineage.getTimesNsCount() - 1))
        .setForeignNames(hasRival(history(set, id), ofNames))
        .build();
  }

  private boolean isUndecided(long set) {
    return RestorePhase.of(context.set(set)) == RestorePhase.SEARCHING;
  }

  private Map<UUID, LogPosition> of(long set) {
    return histories.getOrDefault(set, Map.of());
  }
}
