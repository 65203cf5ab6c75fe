package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.MissingSets;
import io.lockstep.metadata.catalogue.PlacementOperations;
import io.lockstep.metadata.catalogue.SetOperations;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.metadata.sets.RestoreQuorum;
import io.lockstep.metadata.sets.TrustTable;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import io.lockstep.wire.Convert;
import io.lockstep.wire.EpochJumps;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptSet;
import io.lockstep.wire.message.AwaitedDaemon;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.ExpectSets;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the replica sets of a master that was restored from a backup. The members know more than
 * the backup, so before a set opens, the master takes over from them:
 *
 * <pre>
 * SEARCHING: ask the members for the newest configuration, which says who was in step
 * COMPARING: at an epoch above all others, compare all objects with the names
 *            hold back what is dirty, as after a restart of all members
 * DONE:      open
 * </pre>
 *
 * <p>Sets may have been added or moved since the backup. Heartbeats show where they are (P22).
 *
 * <p>Each step can be repeated. A set that was not restored takes only the last one.
 *
 * <p>Confined to the master agent.
 */
public final class RestoredSets implements ReplicaSets.SettleAll {
  private static final Logger LOG = LoggerFactory.getLogger(RestoredSets.class);
  private static final long PRUNE_NS = TimeUnit.MINUTES.toNanos(10);

  private record Found(long set, UUID daemon) {}

  private record Report(long epoch, long inStepStamp, long heardNs) {}

  private final MasterContext ports;
  private final RestoredObjects objects;
  private final Forks forks;
  private final ReplicaSets.SettleAll settler;
  private final long gatherNs;

  /** The last stamp from before the restore at which any replica was in step (P30). */
  private long clusterStamp;

  private final long beganNs;

  /** The replicas that heartbeats have shown, and that are being looked into. */
  private final Set<Found> examining = new HashSet<>();

  /**
   * By set and daemon. Replicas that were replaced may agree on an older epoch among themselves.
   */
  private final Map<Long, Map<UUID, Report>> reports = new HashMap<>();

  /** By set, the daemons that its last search has missed. */
  private final Map<Long, List<AwaitedDaemon>> awaited = new TreeMap<>();

  /**
   * The awaited daemons that an operator has given up. The log cannot keep that for a daemon that
   * is newer than the backup.
   */
  private final Set<UUID> givenUp = new HashSet<>();

  /**
   * @param settler has the dirty files of any closed set settled
   * @param gatherNs how long the members that the backup names have to answer
   */
  public RestoredSets(
      MasterContext ports,
      Namespace namespace,
      Lockd lockd,
      NameRemoval lost,
      ReplicaSets.SettleAll settler,
      long gatherNs) {
    this.gatherNs = gatherNs;
    this.beganNs = ports.nowNs();
    this.ports = ports;
    this.forks = new Forks(ports);
    this.objects = new RestoredObjects(ports, namespace, lockd, lost, settler);
    this.settler = settler;
    ports.after(PRUNE_NS, this::prune);
  }

  /** A report stays for as long as its set waits, however long its daemon is silent (P22). */
  private void prune() {
    objects.prune(this::isWaiting);
    awaited.keySet().removeIf(set -> !isWaiting(set));
    Predicate<Report> isOld = report -> ports.nowNs() - report.heardNs() >= PRUNE_NS;
    reports.forEach((set, ofSet) -> ofSet.values().removeIf(isOld.and(_ -> !isWaiting(set))));
    reports.values().removeIf(Map::isEmpty);
    forks.retain(reports.keySet());
    ports.after(PRUNE_NS, this::prune);
  }

  private boolean isWaiting(long set) {
    return RestorePhase.of(ports.set(set)).isUnderWay();
  }

  @Override
  public void settle(SetConfig config, List<Member> members, Consumer<Boolean> then) {
    SetRecord record = ports.set(config.set());
    // The caller's configuration may be a step behind the record.
    switch (RestorePhase.of(record, Convert.message(config, Map.of()))) {
      case NONE, DONE -> settler.settle(config, members, then);
      case SEARCHING, PINNED ->
          findNewest(record, config, config, Set.of(), () -> then.accept(false));
      case COMPARING -> objects.compare(record, config, members, then);
    }
  }

  /** A daemon reports a replica of a set that is unknown, or for which the restore searches. */
  public void onFound(UUID daemon, ReplicaRow replica) {
    Found found = new Found(replica.getSet(), daemon);
    Map<UUID, Report> ofSet = reports.computeIfAbsent(found.set(), _ -> new HashMap<>());
    long epoch =
        Math.max(replica.getEpoch(), ofSet.containsKey(daemon) ? ofSet.get(daemon).epoch() : 0);
    ofSet.put(daemon, new Report(epoch, replica.getInStepStamp(), ports.nowNs()));
    givenUp.remove(daemon);
    if (isWaiting(found.set())) {
      clusterStamp = Math.max(clusterStamp, replica.getInStepStamp());
    }
    // The first set of a volume is in use from epoch 1 on.
    boolean used = replica.getEpoch() >= SetOperations.PUBLISHED_EPOCH || isWaiting(found.set());
    if (used && examining.add(found)) {
      maybeAdopt(daemon, replica);
      ports.after(gatherNs, () -> maybeFollow(found));
    }
  }

  private void maybeAdopt(UUID daemon, ReplicaRow replica) {
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(replica.getVolume()));
    if (volume != null
        && volume.getState() == VolumeRecord.State.LIVE
        && !volume.getSetsList().contains(replica.getSet())) {
      RareBranch.RESTORE_ADOPTS_SET.reach();
      LOG.info("volume {}: set {} is newer than the backup", volume.getName(), replica.getSet());
      AdoptSet.Builder adopt =
          AdoptSet.newBuilder()
              .setVolume(volume.getVolume())
              .setSet(replica.getSet())
              .setDaemon(Convert.message(daemon))
              .setEpoch(replica.getEpoch());
      ports.log(LogOperation.newBuilder().setAdoptSet(adopt), _ -> {});
    }
  }

  /**
   * If the members that the log names have not led to the set, the search begins at this replica.
   */
  private void maybeFollow(Found found) {
    SetRecord record = ports.set(found.set());
    if (RestorePhase.of(record) != RestorePhase.SEARCHING) {
      examining.remove(found);
      return;
    }
    SetConfig seed =
        new SetConfig(
            found.set(), 0, 1, false, List.of(new Member(1, found.daemon(), MemberMode.RW, 0)));
    findNewest(record, Catalogue.config(record), seed, Set.of(), () -> examining.remove(found));
  }

  public Forks forks() {
    return forks;
  }

  /** The daemons for which restored sets wait. */
  public List<AwaitedDaemon> awaited() {
    return awaited.values().stream()
        .flatMap(List::stream)
        .filter(row -> isWaiting(row.getSet()) && !givenUp.contains(Convert.uuid(row.getDaemon())))
        .toList();
  }

  /** An operator's order has got this answer from {@link Placement}. Returns the answer to send. */
  public Reply onRetired(RetireDaemon order, Reply reply) {
    boolean accepted = Replies.isOk(reply) || Replies.code(reply) == ErrorCode.NOT_FOUND;
    if (accepted
        && order.getRetirement().getGone()
        && awaited().stream().anyMatch(row -> row.getDaemon().equals(order.getDaemon()))) {
      givenUp.add(Convert.uuid(order.getDaemon()));
      return Replies.OK;
    }
    return reply;
  }

  // ---- who was in step

  /**
   * Asks all members of {@code newest} for their configuration, and those of a newer one again.
   *
   * @param known the daemons that have answered
   */
  private void findNewest(
      SetRecord record, SetConfig restored, SetConfig newest, Set<UUID> known, Runnable done) {
    // Every epoch is newer than 0, so each member refuses and adds its own configuration.
    Request ask =
        Request.newBuilder()
            .setListMarks(ListMarks.newBuilder().setSet(restored.set()).setEntriesMax(1))
            .build();
    ports.askAll(
        newest.members(),
        _ -> ask,
        ports.times().memberCallNs(),
        replies -> {
          Set<UUID> answered = new HashSet<>(known);
          SetConfig found = newest;
          for (Member member : newest.members()) {
            SetConfig own = configIn(replies.get(member.id()));
            if (own != null && !forks.isRejected(restored.set(), member.daemon())) {
              answered.add(member.daemon());
              found = own.epoch() > found.epoch() ? own : found;
            }
          }
          Set<Long> unknown = unknownSets(record, replies.values());
          if (!unknown.isEmpty()) {
            ExpectSets.Builder expect =
                ExpectSets.newBuilder().setVolume(record.getVolume()).addAllSets(unknown);
            ports.log(LogOperation.newBuilder().setExpectSets(expect), _ -> done.run());
          } else if (!daemons(newest.members()).containsAll(daemons(found.members()))) {
            RareBranch.RESTORE_FOLLOWS_MOVED_SET.reach();
            findNewest(record, restored, found, answered, done);
          } else {
            ports.logAll(takeOver(restored, found, answered), _ -> done.run());
          }
        });
  }

  /** The sets of the volume that these answers name, and the log does not. */
  private Set<Long> unknownSets(SetRecord record, Collection<Reply> replies) {
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(record.getVolume()));
    Set<Long> unknown = new TreeSet<>();
    if (volume != null) {
      replies.forEach(reply -> unknown.addAll(reply.getConfig().getVolumeSetsList()));
      unknown.removeAll(MissingSets.named(volume));
    }
    return unknown;
  }

  private static SetConfig configIn(Reply reply) {
    try {
      return Replies.code(reply) == ErrorCode.STALE_EPOCH && reply.hasConfig()
          ? Convert.config(reply.getConfig())
          : null;
    } catch (Outcome e) {
      LOG.warn("a member has a configuration that cannot be read: {}", e.getMessage());
      return null;
    }
  }

  private static Set<UUID> daemons(Collection<Member> members) {
    return members.stream().map(Member::daemon).collect(Collectors.toSet());
  }

  /** The daemons that have reported a newer replica, but for silent ones that were given up. */
  List<UUID> daemonsAbove(long set, long epoch) {
    List<UUID> newer = new ArrayList<>();
    for (Map.Entry<UUID, Report> each : reports.getOrDefault(set, Map.of()).entrySet()) {
      UUID id = each.getKey();
      boolean forgotten = ports.catalogue(catalogue -> catalogue.daemon(id)) == null;
      boolean silent = ports.nowNs() - each.getValue().heardNs() > gatherNs;
      if (each.getValue().epoch() > epoch && !forgotten && !(silent && isGone(id))) {
        newer.add(id);
      }
    }
    return newer;
  }

  private boolean isGone(UUID id) {
    DaemonRecord daemon = ports.catalogue(catalogue -> catalogue.daemon(id));
    return givenUp.contains(id) || (daemon != null && daemon.getRetirement().getGone());
  }

  /** Returns the changes that take the set over; none if it has to wait. */
  private List<LogOperation.Builder> takeOver(
      SetConfig restored, SetConfig newest, Set<UUID> answered) {
    long set = restored.set();
    SetRecord now = ports.set(set);
    if (now == null || now.getConfig().getEpoch() != restored.epoch()) {
      return List.of();
    }
    Predicate<UUID> rejected = daemon -> forks.isRejected(set, daemon);
    Set<UUID> gone =
        daemons(newest.members()).stream()
            .filter(rejected.or(this::isGone))
            .collect(Collectors.toSet());
    Map<UUID, Report> heard = reports.getOrDefault(set, Map.of());
    Map<UUID, Long> stamps =
        answered.stream()
            .filter(heard::containsKey)
            .collect(Collectors.toMap(id -> id, id -> heard.get(id).inStepStamp()));
    // A search that a choice has overtaken may have followed the other history.
    boolean forked = forks.needsChoice(set) || answered.stream().anyMatch(rejected);
    RestoreQuorum quorum =
        new RestoreQuorum(TrustTable.PRODUCTION, newest, stamps, gone, clusterStamp, forked);
    if (!quorum.daemons(Verdict.ASK).isEmpty()) {
      LOG.info("restored set {} has a forked history: see lockstep doctor", set);
      awaited.remove(set);
      return List.of();
    }
    Set<UUID> missed = new TreeSet<>(quorum.daemons(Verdict.WAIT));
    missed.addAll(daemonsAbove(set, newest.epoch()));
    missed.removeIf(rejected);
    awaited.put(set, missed.stream().map(daemon -> row(set, daemon, quorum)).toList());
    if (!quorum.hasSource() || !missed.isEmpty()) {
      RareBranch.RESTORE_WAITS_FOR_MEMBERS.reach();
      LOG.info(
          "restored set {} waits for the replicas on {}",
          set,
          awaited.get(set).stream().map(AwaitedDaemon::getName).toList());
      return List.of();
    }

    // A member that is only a moment late would be healed in full, or show the others to be old.
    boolean all = stamps.keySet().containsAll(daemons(newest.members()));
    return all || ports.nowNs() - beganNs >= gatherNs ? changes(now, quorum) : List.of();
  }

  private List<LogOperation.Builder> changes(SetRecord record, RestoreQuorum quorum) {
    SetConfig newest = quorum.newest();
    // An earlier restore may have had a clock that was ahead.
    long epoch = Math.max(record.getRestoredEpoch(), newest.epoch() + EpochJumps.LENGTH);
    List<Member> found =
        newest.members().stream().map(member -> member.with(member.mode(), 0)).toList();
    List<Member> members = quorum.members(PlacementOperations.lastMember(record));
    LogOperation.Builder takeOver = change(record, newest, epoch, members);
    takeOver
        .getChangeSetBuilder()
        .setFoundEpoch(newest.epoch())
        .setFoundStamp(quorum.latestStamp())
        .setFoundHistory(forks.history(newest.set(), quorum.latest()));
    // The log must see all members once: it infers the number of replicas (P25), and notes who
    // leaves.
    return found.equals(members)
        ? List.of(takeOver)
        : List.of(change(record, newest, record.getConfig().getEpoch(), found), takeOver);
  }

  private AwaitedDaemon row(long set, UUID id, RestoreQuorum quorum) {
    DaemonRecord daemon = ports.catalogue(catalogue -> catalogue.daemon(id));
    return AwaitedDaemon.newBuilder()
        .setSet(set)
        .setDaemon(Convert.message(id))
        .setName(daemon == null || daemon.getName().isEmpty() ? id.toString() : daemon.getName())
        .setDispensable(quorum.hasSource())
        .build();
  }

  private static LogOperation.Builder change(
      SetRecord record, SetConfig newest, long epoch, List<Member> members) {
    // Otherwise the set would count as opened since this restore.
    long reopened = Math.min(newest.reopenedEpoch(), record.getRestoredEpoch() - 1);
    SetConfig next =
        new SetConfig(newest.set(), epoch, newest.minReplicas(), false, reopened, members);
    String reason = "restored; the members were at epoch " + newest.epoch();
    return PlacementOperations.change(record.getConfig().getEpoch(), next, reason);
  }
}
