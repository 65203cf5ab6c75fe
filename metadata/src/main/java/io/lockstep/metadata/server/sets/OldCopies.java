package io.lockstep.metadata.server.sets;

import io.lockstep.core.Phrases;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.CopyJudge;
import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.metadata.catalogue.StampTable;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.TrustTable;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReportDown;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetEpoch;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lets a storage daemon that runs from an old copy of its directory, or has a damaged database,
 * back in once no replica set trusts it (P30, P36). The daemon asks again and again, and each
 * answer follows from the log and its request alone. So a new leader goes on. Confined to the
 * master agent.
 */
public final class OldCopies {
  /** A daemon that waits asks every second. */
  private static final long HEARD_NS = TimeUnit.SECONDS.toNanos(10);

  private record Waiting(RegisterDaemon said, List<Long> sets, long heardNs) {}

  private final MasterContext context;
  private final Daemons daemons;
  private final Map<UUID, Waiting> waiting = new HashMap<>();

  /** Of the last daemon that {@link #tryRelease} has begun to take out of its sets. */
  private int unansweredChanges;

  public OldCopies(MasterContext context, Daemons daemons) {
    this.context = context;
    this.daemons = daemons;
  }

  /** Passes true if the daemon may be readmitted. Otherwise begins what must happen before. */
  public void distrust(RegisterDaemon said, Consumer<Boolean> then) {
    if (tryDistrust(said)) {
      RareBranch.OLD_COPY_READMITTED.reach();
      // The daemon asks until it is readmitted, so the event cannot get lost.
      tellReadmission(said, reply -> then.accept(Replies.isOk(reply)));
    } else {
      then.accept(false);
    }
  }

  /**
   * Whether a daemon that has found damage in its database while it serves shall end its run, to be
   * rebuilt (P36). It may once the log has taken it out of all its sets, so the next damaged daemon
   * is judged without it. While any set needs it, it is taken out only of those that have enough
   * sound copies, or whose heal it blocks.
   */
  public boolean tryRelease(UUID daemon, List<SetEpoch> itsSets) {
    List<Long> ids = itsSets.stream().map(SetEpoch::getSet).toList();
    List<CopyJudge> sets = context.catalogue(catalogue -> judges(catalogue, ids));
    // Two daemons that were each taken out of some of their common sets would wait for each other.
    if (sets == null || unansweredChanges > 0) {
      return false;
    }
    boolean needed = sets.stream().anyMatch(set -> set.judgeFailing(daemon) == Verdict.WAIT);
    List<CopyJudge> leaving =
        sets.stream()
            .filter(
                set -> needed ? set.judgeFailing(daemon) == Verdict.HEAL : takesWrites(set, daemon))
            .toList();
    unansweredChanges = leaving.size();
    for (CopyJudge set : leaving) {
      context.log(
          set.renumber(daemon, "member %d has a damaged database"), _ -> unansweredChanges--);
    }
    return !needed && leaving.isEmpty();
  }

  private static boolean takesWrites(CopyJudge set, UUID daemon) {
    return set.config().writers().stream().anyMatch(member -> member.daemon().equals(daemon));
  }

  /** A wait may last for days, so it reads only the sets that are its reason. */
  private Plan plan(RegisterDaemon said, List<Long> reasons, KvReader state) {
    Catalogue catalogue = new Catalogue(state);
    Plan part = new Plan(said, state, judges(catalogue, reasons));
    return part.waitingSets.isEmpty()
        ? new Plan(said, state, catalogue.sets().stream().map(this::judge).toList())
        : part;
  }

  private boolean tryDistrust(RegisterDaemon said) {
    UUID id = Convert.uuid(said.getDaemon());
    if (daemons.get(id) == null) {
      return false;
    }
    List<Long> reasons = waiting.containsKey(id) ? waiting.get(id).sets() : List.of();
    // The judges must hear this request: an earlier one may have come from another copy.
    waiting.put(id, new Waiting(said, reasons, context.nowNs()));
    Plan plan = context.read(state -> plan(said, reasons, state));
    if (plan == null) {
      return false;
    }
    if (!plan.waitingVolumes.isEmpty()) {
      RareBranch.OLD_COPY_WAITS.reach();
      waiting.put(id, new Waiting(said, plan.waitingSets, context.nowNs()));
      tellWait(said, List.copyOf(plan.waitingVolumes));
      return false;
    }
    waiting.remove(id);
    plan.changes.forEach(change -> context.log(change, _ -> {}));
    for (Request request : plan.requests) {
      context.askAt(said.getAddress(), id, request, context.times().memberCallNs(), _ -> {});
    }
    return plan.changes.isEmpty() && plan.requests.isEmpty();
  }

  /** The request of an old copy that waits for a newer replica, or null. */
  @Nullable RegisterDaemon waiting(UUID daemon) {
    long nowNs = context.nowNs();
    waiting.values().removeIf(each -> nowNs - each.heardNs() > HEARD_NS);
    Waiting found = waiting.get(daemon);
    boolean replaced =
        found != null
            && daemons.isAlive(daemon, nowNs)
            && daemons.get(daemon).heardNs() - found.heardNs() > 0;
    return found == null || replaced ? null : found.said();
  }

  /** Leaves out the sets that the log does not know. */
  List<CopyJudge> judges(Catalogue catalogue, List<Long> sets) {
    return sets.stream().map(catalogue::set).filter(Objects::nonNull).map(this::judge).toList();
  }

  CopyJudge judge(SetRecord set) {
    return new CopyJudge(TrustTable.PRODUCTION, set, id -> hear(id, set.getConfig().getSet()));
  }

  private CopyJudge.Heard hear(UUID daemon, long set) {
    RegisterDaemon old = waiting(daemon);
    boolean alive = daemons.isAlive(daemon, context.nowNs());
    Stream<ReplicaRow> rows =
        old == null
            ? Stream.ofNullable(alive ? daemons.get(daemon).replica(set) : null)
            : old.getReplicasList().stream();
    ReplicaRow live =
        rows.filter(row -> row.getSet() == set && row.getState().equals("LIVE"))
            .findAny()
            .orElse(null);
    boolean damaged = old == null ? daemons.isDamaged(daemon) : !old.getDamage().isEmpty();
    return new CopyJudge.Heard(alive, old != null, damaged, live);
  }

  static String describe(RegisterDaemon said) {
    long stampedMs = said.getMemory().getLog().getTimeMs();
    return "an old copy of its directory"
        + (stampedMs == 0
            ? ", or a damaged one"
            : ", as of " + Instant.ofEpochSecond(stampedMs / 1000));
  }

  static Request putAside(ReplicaRow copy) {
    DeleteReplica.Builder delete =
        DeleteReplica.newBuilder()
            .setSet(copy.getSet())
            .setEpoch(Math.max(1, copy.getEpoch()))
            .setKeepBelowEpoch(Long.MAX_VALUE);
    return Request.newBuilder().setDeleteReplica(delete).build();
  }

  static Request create(SetRecord set) {
    SetConfigMessage config = set.getConfig();
    EnsureReplica.Builder ensure =
        EnsureReplica.newBuilder()
            .setSet(config.getSet())
            .setVolume(set.getVolume())
            .setConfig(config.toBuilder().setEpoch(Math.max(1, config.getEpoch())));
    return Request.newBuilder().setEnsureReplica(ensure).build();
  }

  private void tellWait(RegisterDaemon said, List<String> volumes) {
    ReportDown.Builder down =
        ReportDown.newBuilder()
            .setDaemon(said.getDaemon())
            .setIncarnation(said.getBehind().getIncarnation());
    String names = (volumes.size() == 1 ? "volume " : "volumes ") + Phrases.some(volumes, ", ");
    if (said.getDamage().isEmpty()) {
      down.getReasonBuilder()
          .setKind(DownReason.Kind.OLD_COPY)
          .setText(
              "it runs from %s, and no newer replica of %s answers"
                  .formatted(describe(said), names));
    } else {
      down.getReasonBuilder()
          .setKind(DownReason.Kind.DAMAGED)
          .setText(
              "it waits for a sound replica of %s, because its database is damaged: %s"
                  .formatted(names, said.getDamage().replace("\n", ". ")));
    }
    DaemonRecord record = daemons.recordWith(down.build(), context.nowNs());
    if (record != null) {
      context.log(
          LogOperation.newBuilder().setRegisterDaemon(record.toBuilder().clearRetirement()),
          _ -> {});
    }
  }

  private void tellReadmission(RegisterDaemon said, Consumer<Reply> then) {
    String name = daemons.get(Convert.uuid(said.getDaemon())).name();
    if (said.getDamage().isEmpty()) {
      String text =
          "disk %s has started from %s; its replicas are compared in full before they serve"
              .formatted(name, describe(said));
      context.warn("disk-rolled-back", name, text, said.getMemory().getOwn().getStartedNs(), then);
    } else {
      String text =
          "disk %s has a damaged database; its replicas go to quarantine, and are rebuilt: %s"
              .formatted(name, said.getDamage().lines().findFirst().orElse(""));
      context.warn("disk-damaged", name, text, said.getBehind().getStartedNs(), then);
    }
  }

  /** What the sets of one old copy need now. Confined to the master agent. */
  private final class Plan {
    final Set<String> waitingVolumes = new TreeSet<>();
    final List<Long> waitingSets = new ArrayList<>();
    final List<LogOperation.Builder> changes = new ArrayList<>();
    final List<Request> requests = new ArrayList<>();
    private final Set<Long> mayHaveForked = new HashSet<>();
    private final boolean damaged;

    Plan(RegisterDaemon said, KvReader state, List<CopyJudge> sets) {
      damaged = !said.getDamage().isEmpty();
      LogPosition own = Lineage.position(state, context.appliedIndex());
      said.getHistoriesList().stream()
          .filter(history -> !Lineage.areOneHistory(history.getLog(), own))
          .forEach(history -> mayHaveForked.addAll(history.getSetsList()));
      Catalogue catalogue = new Catalogue(state);
      Map<Long, ReplicaRow> copies = new TreeMap<>();
      said.getReplicasList().stream()
          .filter(row -> row.getEpoch() != 0)
          .forEach(row -> copies.put(row.getSet(), row));
      UUID daemon = Convert.uuid(said.getDaemon());
      for (CopyJudge judge : sets) {
        if (judge.concerns(daemon, damaged)) {
          ReplicaRow copy = copies.remove(judge.config().set());
          add(catalogue.volume(judge.set().getVolume()), judge, daemon, copy);
        }
      }
      // The daemon has deleted the others once already, unless a restore has forgotten their sets.
      long restored = new StampTable(state).restoredNumber();
      copies.values().stream()
          .filter(copy -> copy.getInStepStamp() >= restored)
          .map(OldCopies::putAside)
          .forEach(requests::add);
    }

    private void add(
        @Nullable VolumeRecord volume, CopyJudge judge, UUID daemon, @Nullable ReplicaRow copy) {
      long set = judge.config().set();
      if (volume == null
          || volume.getState() == VolumeRecord.State.DELETING
          || !volume.getSetsList().contains(set)) {
        return;
      }
      boolean foreign = mayHaveForked.contains(set);
      // A clone under way trusts its members across restarts (P16). It fails without this one.
      boolean live = volume.getState() == VolumeRecord.State.LIVE;
      switch (live ? judge.judgeOld(daemon, copy, damaged, foreign) : Verdict.WAIT) {
        case HEAL -> changes.add(judge.renumber(daemon, "member %d is an old copy"));
        case QUARANTINE -> requests.add(putAside(copy));
        case CREATE -> requests.add(create(judge.set()));
        case SOURCE, KEEP -> {}
        case WAIT, ASK, IMPOSSIBLE -> {
          waitingVolumes.add(volume.getName());
          waitingSets.add(set);
        }
      }
    }
  }
}
