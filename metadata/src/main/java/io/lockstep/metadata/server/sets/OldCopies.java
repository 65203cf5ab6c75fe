package io.lockstep.metadata.server.sets;

import io.lockstep.core.Member;
import io.lockstep.core.Phrases;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.EventOperations;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.metadata.catalogue.OldCopyRules;
import io.lockstep.metadata.catalogue.OldCopyRules.Step;
import io.lockstep.metadata.catalogue.StampTable;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.ReportDown;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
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
import org.jspecify.annotations.Nullable;

/**
 * Lets a storage daemon that runs from an old copy of its directory back in, once no replica set
 * trusts it (P30). The daemon asks again and again, and each answer follows from the log and its
 * request alone. So a new leader goes on. Confined to the master agent.
 */
public final class OldCopies {
  /** A daemon that waits asks every second. */
  private static final long HEARD_NS = TimeUnit.SECONDS.toNanos(10);

  private record Waiting(RegisterDaemon said, List<Long> sets, long heardNs) {}

  private final MasterContext context;
  private final Daemons daemons;
  private final Map<UUID, Waiting> waiting = new HashMap<>();

  public OldCopies(MasterContext context, Daemons daemons) {
    this.context = context;
    this.daemons = daemons;
  }

  /** Passes true if the daemon may be pardoned. Otherwise begins what must happen before. */
  public void distrust(RegisterDaemon said, Consumer<Boolean> then) {
    if (tryDistrust(said)) {
      // The daemon asks until it is pardoned, so the event cannot get lost.
      context.log(pardonEvent(said), reply -> then.accept(Replies.isOk(reply)));
    } else {
      then.accept(false);
    }
  }

  /** A wait may last for days, so it reads only the sets that are its reason. */
  private Plan plan(RegisterDaemon said, KvReader state) {
    Catalogue catalogue = new Catalogue(state);
    Waiting former = waiting.get(Convert.uuid(said.getDaemon()));
    if (former != null) {
      Plan part =
          new Plan(
              said,
              state,
              former.sets().stream().map(catalogue::set).filter(Objects::nonNull).toList());
      if (!part.waitingSets.isEmpty()) {
        return part;
      }
    }
    return new Plan(said, state, catalogue.sets());
  }

  private boolean tryDistrust(RegisterDaemon said) {
    UUID id = Convert.uuid(said.getDaemon());
    Plan plan = context.read(state -> plan(said, state));
    if (plan == null || daemons.get(id) == null) {
      return false;
    }
    if (!plan.waitingVolumes.isEmpty()) {
      RareBranch.OLD_COPY_WAITS.reach();
      waiting.put(id, new Waiting(said, plan.waitingSets, context.nowNs()));
      tellWait(said, List.copyOf(plan.waitingVolumes));
      return false;
    }
    waiting.remove(id);
    plan.changes.forEach(
        change -> context.log(LogOperation.newBuilder().setChangeSet(change), reply -> {}));
    for (Request request : plan.requests) {
      context.askAt(said.getAddress(), id, request, context.times().memberCallNs(), reply -> {});
    }
    if (!plan.changes.isEmpty() || !plan.requests.isEmpty()) {
      return false;
    }
    RareBranch.OLD_COPY_PARDONED.reach();

    return true;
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

  /** What a daemon has of a set, if it is heard and no old copy; else null. */
  @Nullable ReplicaRow current(UUID daemon, long set) {
    boolean heard = daemons.isAlive(daemon, context.nowNs()) && waiting(daemon) == null;
    ReplicaRow row = heard ? daemons.get(daemon).replica(set) : null;
    return row != null && row.getState().equals("LIVE") ? row : null;
  }

  /** Whether an old copy can be healed from this RW member. A restore begins with all as RW. */
  boolean isSource(SetConfig config, Member member) {
    ReplicaRow row = current(member.daemon(), config.set());
    return row != null && (config.epoch() != 0 || !wasNeverInStep(row));
  }

  /** How many members in step on other daemons are heard, and know of no loss (P36). */
  long soundCopies(SetConfig config, UUID except) {
    return config.readers().stream()
        .filter(other -> !other.daemon().equals(except) && !daemons.isDamaged(other.daemon()))
        .filter(other -> isSource(config, other))
        .map(other -> current(other.daemon(), config.set()))
        .filter(
            row ->
                row != null
                    && !row.getCounting()
                    && row.getMissingObjects() == 0
                    && row.getScrub().getLostBlocks() == 0
                    && row.getScrub().getPostponedBlocks() == 0)
        .count();
  }

  static boolean wasNeverInStep(ReplicaRow row) {
    return row.getScrub().getRebuilt() && row.getInStepStamp() == 0;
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
          reply -> {});
    }
  }

  private LogOperation.Builder pardonEvent(RegisterDaemon said) {
    String name = daemons.get(Convert.uuid(said.getDaemon())).name();
    String text =
        "disk %s has started from %s; its replicas are compared in full before they serve"
            .formatted(name, describe(said));
    if (!said.getDamage().isEmpty()) {
      String damaged =
          "disk %s has a damaged database; its replicas go to quarantine, and are rebuilt: %s"
              .formatted(name, said.getDamage().lines().findFirst().orElse(""));
      return EventOperations.once(
          EventTable.warning("disk-damaged", name, damaged),
          said.getBehind().getStartedNs(),
          context.wallTimeNs());
    }
    return EventOperations.once(
        EventTable.warning("disk-rolled-back", name, text),
        said.getMemory().getOwn().getStartedNs(),
        context.wallTimeNs());
  }

  /** What the sets of one old copy need now. Confined to the master agent. */
  private final class Plan {
    final Set<String> waitingVolumes = new TreeSet<>();
    final List<Long> waitingSets = new ArrayList<>();
    final List<ChangeSet> changes = new ArrayList<>();
    final List<Request> requests = new ArrayList<>();
    private final Set<Long> mayHaveForked = new HashSet<>();
    private final boolean damaged;

    Plan(RegisterDaemon said, KvReader state, List<SetRecord> sets) {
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
      for (SetRecord set : sets) {
        Member member = Catalogue.config(set).memberOn(Convert.uuid(said.getDaemon()));
        if (member != null) {
          add(
              catalogue.volume(set.getVolume()),
              set,
              member,
              copies.remove(set.getConfig().getSet()));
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
        @Nullable VolumeRecord volume, SetRecord set, Member member, @Nullable ReplicaRow copy) {
      if (volume == null
          || volume.getState() == VolumeRecord.State.DELETING
          || !volume.getSetsList().contains(set.getConfig().getSet())) {
        return;
      }
      // A damaged daemon gives up even a replica that is out of step.
      boolean needed = damaged && soundCopies(Catalogue.config(set), member.daemon()) == 0;
      // A clone under way trusts its members across restarts (P16). It fails without this one.
      Step step =
          volume.getState() == VolumeRecord.State.LIVE && !needed
              ? OldCopyRules.next(
                  set,
                  member,
                  copy,
                  hasSource(Catalogue.config(set), member),
                  mayHaveForked.contains(set.getConfig().getSet()))
              : Step.WAIT;
      switch (step) {
        case WAIT -> {
          waitingVolumes.add(volume.getName());
          waitingSets.add(set.getConfig().getSet());
        }
        case RENUMBER ->
            changes.add(
                OldCopyRules.renumber(set, member, "member " + member.id() + " is an old copy"));
        case PUT_ASIDE -> requests.add(putAside(copy));
        case CREATE -> requests.add(create(set));
        case NONE -> {}
      }
    }

    private boolean hasSource(SetConfig config, Member old) {
      return config.readers().stream()
          .anyMatch(other -> !other.equals(old) && isSource(config, other));
    }
  }
}
