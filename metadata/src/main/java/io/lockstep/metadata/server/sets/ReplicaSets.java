package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.MissingSets;
import io.lockstep.metadata.catalogue.PlacementOperations;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.metadata.sets.ControllerTimes;
import io.lockstep.metadata.sets.ReplicaSetController;
import io.lockstep.metadata.sets.SetEffect;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptConfig;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReportHealed;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetConfigsReply;
import io.lockstep.wire.message.SetEpoch;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link ReplicaSetController} of each replica set, and carries out what it decides.
 * Confined to the master agent, but for {@link #epoch} and {@link #reopenedEpoch}.
 */
public final class ReplicaSets {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaSets.class);
  private static final int MARKS_PER_PAGE = 512;
  private static final int EPOCHS_PER_RENEWAL = 256;

  private record Kept(ReplicaSetController controller, long volume) {}

  /** Has lockd settle every dirty file of a closed set; true if the set may open. */
  public interface SettleAll {
    void settle(SetConfig config, List<Member> members, Consumer<Boolean> then);
  }

  private final MasterContext ports;

  /** The times and rules of all controllers. Immutable. */
  public record Keeping(ControllerTimes times, ControllerRules rules) {}

  private final Keeping keeping;
  private final Daemons daemons;
  private final Sessions sessions;
  private final SettleAll settleAll;
  private final Map<Long, Kept> sets = new HashMap<>();
  private final Map<UUID, Set<Long>> byDaemon = new HashMap<>();
  private final Map<Long, List<Long>> byVolume = new HashMap<>();
  private final Map<Long, Consumer<Reply>> tickets = new HashMap<>();
  private final ConcurrentHashMap<Long, SetConfig> logged = new ConcurrentHashMap<>();
  private long lastTicket;
  private long lastTickNs;

  /** Since when this master has led without standing still. */
  private long listeningNs;

  public ReplicaSets(
      MasterContext ports,
      Keeping keeping,
      Daemons daemons,
      Sessions sessions,
      SettleAll settleAll) {
    this.ports = ports;
    this.keeping = keeping;
    this.daemons = daemons;
    this.sessions = sessions;
    this.settleAll = settleAll;
    this.lastTickNs = ports.nowNs();
    this.listeningNs = lastTickNs;
  }

  /** Begins to control a set. */
  public void add(SetRecord record) {
    SetConfig config = Catalogue.config(record);
    if (!sets.containsKey(config.set())) {
      long nowNs = ports.nowNs();
      ReplicaSetController controller =
          new ReplicaSetController(config, keeping.times(), keeping.rules(), nowNs);
      sets.put(config.set(), new Kept(controller, record.getVolume()));
      logged.put(config.set(), config);
      byVolume.computeIfAbsent(record.getVolume(), _ -> new ArrayList<>()).add(config.set());
      index(config);
      for (Member member : config.members()) {
        Daemon daemon = daemons.get(member.daemon());
        if (daemon != null && daemons.isAlive(member.daemon(), nowNs)) {
          run(
              config.set(),
              controller.onHeard(member.daemon(), daemon.incarnation(), 0, daemon.heardNs()));
        }
      }
    }
  }

  public void remove(long set) {
    Kept kept = sets.remove(set);
    logged.remove(set);
    if (kept != null) {
      unindex(kept.controller().config());
      byVolume.get(kept.volume()).remove(Long.valueOf(set));
      byVolume.remove(kept.volume(), List.of());
    }
  }

  private void index(SetConfig config) {
    for (Member member : config.members()) {
      byDaemon.computeIfAbsent(member.daemon(), _ -> new TreeSet<>()).add(config.set());
    }
  }

  private void unindex(SetConfig config) {
    for (Member member : config.members()) {
      byDaemon.get(member.daemon()).remove(config.set());
      byDaemon.remove(member.daemon(), Set.of());
    }
  }

  private List<Long> setsOn(UUID daemon) {
    return List.copyOf(byDaemon.getOrDefault(daemon, Set.of()));
  }

  /** The current configuration, or null if the set is not known. */
  public SetConfig config(long set) {
    Kept kept = sets.get(set);
    return kept == null ? null : kept.controller().config();
  }

  /** The current configuration as an answer. */
  Reply current(long set) {
    SetConfig config = config(set);
    return config == null
        ? Replies.failure(ErrorCode.NOT_FOUND, "there is no replica set " + set)
        : Reply.newBuilder()
            .setSetConfigs(SetConfigsReply.newBuilder().addSets(message(config)))
            .build();
  }

  public List<SetConfig> configs() {
    return sets.values().stream().map(kept -> kept.controller().config()).toList();
  }

  /** The newest epoch of a set, 0 if it is not known. Called on any thread. */
  public long epoch(long set) {
    SetConfig config = logged.get(set);
    return config == null ? 0 : config.epoch();
  }

  /** The same for {@link SetConfig#reopenedEpoch}. */
  public long reopenedEpoch(long set) {
    SetConfig config = logged.get(set);
    return config == null ? 0 : config.reopenedEpoch();
  }

  /**
   * Epochs of the sets of a volume, for a mount that has missed a push. Of many sets, each few
   * renewals get another page.
   */
  public List<SetEpoch> epochsOf(long volume) {
    List<Long> all = byVolume.getOrDefault(volume, List.of());
    int pages = (all.size() - 1) / EPOCHS_PER_RENEWAL + 1;
    int from =
        Math.floorMod(ports.nowNs() / (2 * ports.times().renewalNs()), pages) * EPOCHS_PER_RENEWAL;
    return epochs(all.subList(from, Math.min(all.size(), from + EPOCHS_PER_RENEWAL))).stream()
        .map(this::withHealth)
        .toList();
  }

  private SetEpoch withHealth(SetEpoch epoch) {
    SetConfig config = config(epoch.getSet());
    SetEpoch.Builder told = epoch.toBuilder().setSilent(!isHeard(config));
    config.members().stream()
        .filter(
            each -> daemons.isSlow(each.daemon()) || !daemons.unreachable(each.daemon()).isEmpty())
        .forEach(each -> told.addAvoided(each.id()));
    return told.build();
  }

  /** Whether enough members in step are alive for a write. */
  private boolean isHeard(SetConfig config) {
    long nowNs = ports.nowNs();
    return config.readers().stream().filter(each -> daemons.isAlive(each.daemon(), nowNs)).count()
        >= config.minReplicas();
  }

  /** Epochs of the sets that a daemon is a member of. */
  public List<SetEpoch> epochsOf(UUID daemon) {
    return epochs(setsOn(daemon));
  }

  private List<SetEpoch> epochs(List<Long> ids) {
    return ids.stream()
        .map(set -> SetEpoch.newBuilder().setSet(set).setEpoch(epoch(set)).build())
        .toList();
  }

  /** Configurations of the sets that a daemon is a member of. */
  public List<SetConfigMessage> configsOf(UUID daemon) {
    Map<UUID, String> addresses = daemons.addresses();
    return setsOn(daemon).stream().map(set -> Convert.message(config(set), addresses)).toList();
  }

  // ---- inputs of the controllers

  public void onHeard(UUID daemon, long incarnation, List<ReplicaRow> replicas) {
    Map<Long, Long> adopted = new HashMap<>();
    replicas.forEach(row -> adopted.put(row.getSet(), row.getEpoch()));
    long nowNs = ports.nowNs();
    for (long set : setsOn(daemon)) {
      if (daemons.isDamaged(daemon) && !config(set).memberOn(daemon).takesWrites()) {
        // A member that is heard would be healed (P36).
        continue;
      }
      run(
          set,
          sets.get(set)
              .controller()
              .onHeard(daemon, incarnation, adopted.getOrDefault(set, 0L), nowNs));
    }
  }

  /** Called when the log has executed this configuration. */
  public void onLogged(SetConfig config) {
    Kept kept = sets.get(config.set());
    if (kept != null) {
      LOG.info("set {} epoch {}: {}", config.set(), config.epoch(), describe(config));

      unindex(kept.controller().config());
      List<SetEffect> effects = kept.controller().onLogged(config, ports.nowNs());
      logged.put(config.set(), kept.controller().config());
      index(kept.controller().config());
      run(config.set(), effects);
    }
  }

  private static String describe(SetConfig config) {
    StringBuilder text = new StringBuilder(config.open() ? "open" : "closed");
    config.members().forEach(m -> text.append(' ').append(m.id()).append('=').append(m.mode()));
    return text.toString();
  }

  void onReport(
      long set, long epoch, int member, long incarnation, ErrorCode code, Consumer<Reply> then) {
    Kept kept = sets.get(set);
    if (kept == null) {
      then.accept(Replies.failure(ErrorCode.NOT_FOUND, "there is no replica set " + set));
      return;
    }
    Member failed = kept.controller().config().member(member);
    List<SetEffect> effects =
        kept.controller().onReport(ticket(then), epoch, member, incarnation, code, ports.nowNs());
    run(set, effects);
    boolean accepted = effects.stream().anyMatch(SetEffect.Propose.class::isInstance);
    if (accepted && failed != null && isSilent(failed.daemon())) {
      setsOn(failed.daemon()).stream()
          .filter(other -> other != set)
          .forEach(other -> maybeReport(other, failed.daemon()));
    }
  }

  private boolean isSilent(UUID daemon) {
    long nowNs = ports.nowNs();
    return nowNs - listeningNs > keeping.times().heardNs() && !daemons.isAlive(daemon, nowNs);
  }

  /**
   * A member that gets writes although its daemon is silent, and that the set can spare; or null.
   */
  Member spareSilentMember(SetConfig config) {
    return config.writers().stream()
        .filter(member -> isSilent(member.daemon()) && isHeard(config))
        .findFirst()
        .orElse(null);
  }

  /** Spares another set its own timeout, if it can be written without the silent daemon (P8). */
  private void maybeReport(long set, UUID silent) {
    SetConfig config = config(set);
    Member member = config.memberOn(silent);
    long nowNs = ports.nowNs();
    if (member.mode() != MemberMode.ERR && isHeard(config)) {
      ReplicaSetController controller = sets.get(set).controller();
      run(
          set,
          controller.onReport(
              ticket(_ -> {}),
              config.epoch(),
              member.id(),
              member.incarnation(),
              ErrorCode.TIMED_OUT,
              nowNs));
    }
  }

  public void onHealed(ReportHealed report, Consumer<Reply> then) {
    long set = report.getSet();
    Kept kept = sets.get(set);
    if (kept == null) {
      then.accept(Replies.failure(ErrorCode.NOT_FOUND, "there is no replica set " + set));
      return;
    }
    long ticket = ticket(then);
    run(
        set,
        kept.controller()
            .onHealed(
                ticket,
                report.getEpoch(),
                report.getMember(),
                report.getIncarnation(),
                report.getReopens(),
                ports.nowNs()));
  }

  /** Asks for other members at this epoch. Nothing happens if the set is being changed already. */
  void changeMembers(long set, long epoch, List<Member> members, String reason) {
    Kept kept = sets.get(set);
    if (kept != null) {
      run(set, kept.controller().onMembersWanted(epoch, members, reason));
    }
  }

  /** Asks for a reopening at this epoch. Nothing happens if the set is being changed already. */
  void reopen(long set, long epoch, String reason) {
    Kept kept = sets.get(set);
    if (kept != null) {
      run(set, kept.controller().onReopeningWanted(epoch, reason));
    }
  }

  public void tick() {
    long nowNs = ports.nowNs();
    long sinceNs = lastTickNs;
    boolean stalled = nowNs - sinceNs > keeping.times().heardNs() / 2;
    lastTickNs = nowNs;
    listeningNs = stalled ? nowNs : listeningNs;
    Set<UUID> givenUp = daemons.givenUp(nowNs);
    for (Map.Entry<Long, Kept> each : List.copyOf(sets.entrySet())) {
      ReplicaSetController controller = each.getValue().controller();
      controller.onGivenUp(givenUp);
      if (stalled) {
        run(each.getKey(), controller.onStalled(sinceNs, nowNs));
      }
      run(each.getKey(), controller.onTick(nowNs));
    }
  }

  private long ticket(Consumer<Reply> then) {
    lastTicket++;
    tickets.put(lastTicket, then);
    return lastTicket;
  }

  // ---- effects

  private void run(long set, List<SetEffect> effects) {
    Kept kept = sets.get(set);
    if (kept == null) {
      return;
    }
    for (SetEffect effect : effects) {
      switch (effect) {
        case SetEffect.Propose propose -> propose(kept.controller(), propose);
        case SetEffect.Adopt adopt -> adopt(kept.controller(), adopt);
        case SetEffect.Push push -> {
          Push message = Push.newBuilder().setSetConfig(message(push.config())).build();
          sessions.push(kept.volume(), message);
        }
        case SetEffect.Answer answer -> answer(answer);
        case SetEffect.AskPending ask -> askPending(kept.controller(), ask);
        case SetEffect.SettleAll settle ->
            settleAll.settle(
                settle.config(),
                settle.members(),
                complete ->
                    runIfKept(
                        set,
                        kept.controller(),
                        () ->
                            kept.controller()
                                .onSettled(
                                    settle.round(),
                                    complete,
                                    daemons::hasStoppedInOrder,
                                    ports.nowNs())));
      }
    }
  }

  private interface Step {
    List<SetEffect> take();
  }

  /** Passes an answer to the controller that asked, if it still controls the set. */
  private void runIfKept(long set, ReplicaSetController controller, Step step) {
    Kept kept = sets.get(set);
    if (kept != null && kept.controller() == controller) {
      run(set, step.take());
    }
  }

  /**
   * The sets of its volume that the members of this set must store; empty if they need none (P31).
   */
  Set<Long> volumeSets(long set) {
    Kept kept = sets.get(set);
    VolumeRecord volume =
        kept == null ? null : ports.catalogue(catalogue -> catalogue.volume(kept.volume()));
    Set<Long> named = volume == null ? Set.of() : MissingSets.named(volume);
    return named.size() > 1 ? named : Set.of();
  }

  private SetConfigMessage message(SetConfig config) {
    return Convert.message(config, daemons.addresses());
  }

  private void propose(ReplicaSetController controller, SetEffect.Propose propose) {
    SetConfig config = propose.config();
    LOG.info(
        "set {}: to epoch {}: {} ({})",
        config.set(),
        config.epoch(),
        describe(config),
        propose.reason());
    ports.log(
        PlacementOperations.change(propose.expectedEpoch(), config, propose.reason()),
        reply -> {
          if (!Replies.isOk(reply)) {
            LOG.warn("set {}: {} {}", config.set(), Replies.code(reply), reply.getMessage());
            runIfKept(config.set(), controller, controller::onProposalFailed);
          }
        });
  }

  private void adopt(ReplicaSetController controller, SetEffect.Adopt adopt) {
    SetConfig config = adopt.config();
    Member member = adopt.member();
    Daemon daemon = daemons.get(member.daemon());
    long incarnation = daemon == null ? 0 : daemon.incarnation();
    Request request =
        Request.newBuilder()
            .setAdoptConfig(
                AdoptConfig.newBuilder()
                    .setConfig(
                        message(config).toBuilder().addAllVolumeSets(volumeSets(config.set())))
                    .setHeal(adopt.heal()))
            .build();
    ports.ask(
        member.daemon(),
        request,
        ports.times().memberCallNs(),
        reply ->
            runIfKept(
                config.set(),
                controller,
                () ->
                    Replies.isOk(reply)
                        ? controller.onAdopted(
                            member.id(), incarnation, config.epoch(), adopt.heal(), ports.nowNs())
                        : controller.onAdoptFailed(member.id(), config.epoch(), ports.nowNs())));
  }

  private void answer(SetEffect.Answer answer) {
    Consumer<Reply> then = tickets.remove(answer.ticket());
    if (then != null) {
      then.accept(
          Reply.newBuilder()
              .setCode(answer.code().number())
              .setMessage(answer.message())
              .setSetConfigs(SetConfigsReply.newBuilder().addSets(message(answer.config())))
              .build());
    }
  }

  private void askPending(ReplicaSetController controller, SetEffect.AskPending ask) {
    SetConfig config = ask.config();
    int[] left = {ask.sources().size()};
    boolean[] clean = {true};
    for (Member source : ask.sources()) {
      hasPending(
          config,
          source,
          ask.member().id(),
          0,
          pending -> {
            clean[0] &= !pending;
            left[0]--;
            if (left[0] == 0) {
              runIfKept(
                  config.set(),
                  controller,
                  () -> controller.onPendingAnswered(ask.round(), clean[0], ports.nowNs()));
            }
          });
    }
  }

  /** Whether the source has a pending mark about the member; true if the source does not say. */
  private void hasPending(
      SetConfig config, Member source, int member, long cursor, Consumer<Boolean> then) {
    Request request =
        Request.newBuilder()
            .setListMarks(
                ListMarks.newBuilder()
                    .setSet(config.set())
                    .setEpoch(config.epoch())
                    .setForMember(member)
                    .setCursor(cursor)
                    .setEntriesMax(MARKS_PER_PAGE))
            .build();
    ports.ask(
        source.daemon(),
        request,
        ports.times().memberCallNs(),
        reply -> {
          ListMarksReply marks = reply.getListMarks();
          if (!Replies.isOk(reply)
              || marks.getObjectsList().stream().anyMatch(state -> isPending(state, member))) {
            then.accept(true);
          } else if (marks.getEnd() || marks.getObjectsCount() == 0) {
            then.accept(false);
          } else {
            long last = marks.getObjects(marks.getObjectsCount() - 1).getInode();
            hasPending(config, source, member, last, then);
          }
        });
  }

  private static boolean isPending(ObjectState state, int member) {
    return state.getPendingList().stream().anyMatch(mark -> mark.getMember() == member);
  }
}
