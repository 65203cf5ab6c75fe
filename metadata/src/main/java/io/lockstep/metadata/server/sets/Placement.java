package io.lockstep.metadata.server.sets;

import com.google.protobuf.ByteString;
import io.lockstep.core.DiskClass;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.metadata.catalogue.VolumeOperations;
import io.lockstep.metadata.placement.Disk;
import io.lockstep.metadata.placement.Layout;
import io.lockstep.metadata.placement.MemberChoice;
import io.lockstep.metadata.placement.Plan;
import io.lockstep.metadata.placement.Planner;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.metadata.sets.PlacementRules.Place;
import io.lockstep.metadata.sets.PlacementRules.Retired;
import io.lockstep.metadata.sets.PlacementRules.Step;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.ConfigureDaemon;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.ForgetDaemon;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.SetRepair;
import io.lockstep.wire.message.VolumeRecord;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps replicas where they should be, and serves the operators' requests about that. The {@link
 * Planner} decides, and {@link MemberChanges} acts. Confined to the master agent.
 */
public final class Placement {
  private static final Logger LOG = LoggerFactory.getLogger(Placement.class);

  /** Longer than a reboot. */
  private static final long REPAIR_AFTER_MS = TimeUnit.MINUTES.toMillis(10);

  /** So long after its start, a leader has heard every daemon that is alive. */
  private static final long SILENCE_NS = TimeUnit.SECONDS.toNanos(10);

  /** A set that is closed or busy moves again within this time, or perhaps never. */
  private static final long STUCK_NS = TimeUnit.SECONDS.toNanos(15);

  /** A round reads all sets, so a large cluster gets fewer rounds. */
  private static final long REST_PER_SET_NS = TimeUnit.MILLISECONDS.toNanos(1);

  private final MasterContext ports;
  private final Daemons daemons;
  private final ReplicaSets board;
  private final PlacementRules rules;

  private final Planner planner;
  private final MemberChanges changes;
  private final long beganNs;
  private long restEndNs;
  private String heldBecause = "";

  /**
   * By retiring daemon: since when it has had only replicas of deleted volumes that cannot move.
   */
  private final Map<UUID, Long> stuckNs = new HashMap<>();

  /** The daemons whose replicas are being replaced, while a repair or drain cannot go on. */
  private Optional<Set<UUID>> heldUp = Optional.empty();

  public Placement(MasterContext ports, Daemons daemons, ReplicaSets board, PlacementRules rules) {
    this.ports = ports;
    this.beganNs = ports.nowNs();
    this.daemons = daemons;
    this.board = board;
    this.rules = rules;
    this.restEndNs = beganNs;
    this.planner = new Planner(rules, beganNs);
    this.changes = new MemberChanges(ports, daemons, board);
  }

  /** Called about every half second. */
  public void tick() {
    if (ports.nowNs() - restEndNs < 0) {
      return;
    }
    Map<Long, LoggedSet> sets = inUse();
    restEndNs = ports.nowNs() + sets.size() * REST_PER_SET_NS;
    advance(sets, settings());
    sets.values().forEach(changes::tidy);
    if (hasHeardAll()) {
      daemons.places(ports.nowNs()).values().stream()
          .filter(place ->
              isReplaced(place)
                  && sets.values().stream()
                      .noneMatch(
                          set -> has(set, place) && !(set.yields() && isStuck(place.daemon()))))
          .forEach(place -> forget(Convert.message(place.daemon()), _ -> {}));
    }
  }

  private Plan advance(Map<Long, LoggedSet> sets, SetRepair settings) {
    Planner.Policy policy =
        new Planner.Policy(
            hasHeardAll(),
            TimeUnit.MILLISECONDS.toNanos(settings.getAfterMs()),
            settings.getPaused());
    Plan plan = planner.onTick(layout(sets), policy, changes.joining(), ports.nowNs());
    if (!plan.heldBecause().equals(heldBecause)) {
      heldBecause = plan.heldBecause();
      LOG.info("repairs and moves {}", heldBecause.isEmpty() ? "go on" : "wait: " + heldBecause);
    }
    plan.changes().forEach(change -> changes.take(sets.get(change.set().id()), change.step()));
    watchDeleted(plan, sets);
    return plan;
  }

  private void watchDeleted(Plan plan, Map<Long, LoggedSet> sets) {
    Set<UUID> stuck = new HashSet<>();
    Set<UUID> busy = new HashSet<>();
    boolean anyWaits = false;
    boolean anyYields = sets.values().stream().anyMatch(LoggedSet::yields);
    for (Plan.Change change : anyYields ? plan.changes() : List.<Plan.Change>of()) {
      boolean waits = new MoveRows(daemons, ports.nowNs()).waits(change);
      boolean yields = sets.get(change.set().id()).yields();
      (waits && yields ? stuck : busy).addAll(change.leaving());
      anyWaits |= waits && !yields;
    }
    stuck.removeAll(busy);
    stuckNs.keySet().retainAll(stuck);
    stuck.forEach(daemon -> stuckNs.putIfAbsent(daemon, ports.nowNs()));
    heldUp =
        anyWaits && plan.heldBecause().isEmpty() && hasHeardAll()
            ? Optional.of(lateDaemons(plan))
            : Optional.empty();
  }

  private static Set<UUID> lateDaemons(Plan plan) {
    return plan.changes().stream()
        .filter(change -> !change.balancing())
        .flatMap(change -> change.leaving().stream())
        .collect(Collectors.toSet());
  }

  private boolean isStuck(UUID daemon) {
    return ports.nowNs() - stuckNs.getOrDefault(daemon, ports.nowNs()) >= STUCK_NS;
  }

  /** Whether a repair or drain waits, and could place a replica if these sets were deleted. */
  boolean isHelpedBy(Set<Long> sets) {
    long nowNs = ports.nowNs();
    return heldUp.isPresent()
        && forecast(daemons.disksWith(daemons.freedBy(sets, nowNs), nowNs))
            .gainsOver(daemons.disks(nowNs), heldUp.get());
  }

  private boolean hasHeardAll() {
    return ports.nowNs() - beganNs >= SILENCE_NS;
  }

  private SetRepair settings() {
    SetRepair stored = ports.catalogue(Catalogue::repair);
    SetRepair.Builder settings = stored == null ? SetRepair.newBuilder() : stored.toBuilder();
    return (settings.getAfterMs() == 0 ? settings.setAfterMs(REPAIR_AFTER_MS) : settings).build();
  }

  /**
   * Chooses daemons for a new set, among those that are allowed. Returns fewer than {@code
   * replicas} if too few machines are heard. Changes nothing.
   */
  public List<Place> choose(int replicas, Predicate<UUID> allowed) {
    return new MemberChoice(layout(logged()), allowed).choose(replicas);
  }

  private Layout layout(Map<Long, LoggedSet> sets) {
    return new Layout(
        daemons.disks(ports.nowNs()), sets.values().stream().map(LoggedSet::placed).toList());
  }

  private Map<Long, LoggedSet> logged() {
    Map<Long, LoggedSet> all = ports.catalogue(LoggedSet::all);
    return all == null ? new HashMap<>() : all;
  }

  /** Without the sets that are being made or deleted. */
  private Map<Long, LoggedSet> inUse() {
    Map<Long, LoggedSet> sets = logged();
    sets.keySet().removeIf(set -> board.config(set) == null);
    return sets;
  }

  private static boolean has(LoggedSet placed, Place place) {
    return placed.config().memberOn(place.daemon()) != null;
  }

  /** Whether the daemon is silent, and was replaced or given up: nobody expects it back. */
  private static boolean isReplaced(Place place) {
    Retired retired = place.retirement();
    return retired != null && !place.heard() && (retired.gone() || retired.successor() != null);
  }

  // ---- requests

  /** Logs the order, unless a replica of the daemon has nowhere to go. */
  public void retire(RetireDaemon order, Consumer<Reply> then) {
    Map<UUID, Place> places = new HashMap<>();
    roomyDisks().forEach(disk -> places.put(disk.daemon(), disk.place()));
    Place place = places.get(Convert.uuid(order.getDaemon()));
    ByteString next = order.getRetirement().getSuccessor();
    Place successor = next.isEmpty() ? null : places.get(Convert.uuid(next));
    if (place == null || (!next.isEmpty() && successor == null)) {
      then.accept(Replies.failure(ErrorCode.NOT_FOUND, "there is no such storage daemon"));
      return;
    }
    if (order.getRetirement().getGone() && place.heard()) {
      then.accept(stillRuns(place.name()));
      return;
    }
    String objection = objection(order, place, successor, places);
    if (objection != null) {
      then.accept(Replies.failure(ErrorCode.CONFLICT, objection));
      return;
    }
    boolean begins = isDrain(order) && !order.getForce() && place.retirement() == null;
    String shortage = begins ? forecast().againstDrain(place) : null;
    if (shortage != null) {
      then.accept(Replies.failure(ErrorCode.NO_SPACE, shortage));
      return;
    }
    ports.log(LogOperation.newBuilder().setRetireDaemon(order.toBuilder().clearForce()), then);
  }

  private static boolean isDrain(RetireDaemon order) {
    return order.getRetirement().equals(Retirement.getDefaultInstance());
  }

  /** As the disks would be without the deleted volumes. */
  private List<Disk> roomyDisks() {
    return daemons.disksWith(Daemon::yielding, ports.nowNs());
  }

  private RoomForecast forecast() {
    return forecast(roomyDisks());
  }

  private RoomForecast forecast(List<Disk> disks) {
    return new RoomForecast(disks, inUse().values().stream().filter(set -> !set.yields()).toList());
  }

  private String objection(
      RetireDaemon order, Place place, Place successor, Map<UUID, Place> places) {
    boolean gone = order.getRetirement().getGone();
    if (successor != null && (successor.equals(place) || successor.retirement() != null)) {
      return successor.name() + " cannot take the place of " + place.name();
    }
    UUID next = successor == null ? null : successor.daemon();
    places.put(place.daemon(), place.with(new Retired(next, gone)));
    List<LoggedSet> held =
        inUse().values().stream().filter(set -> has(set, place) && !set.yields()).toList();
    // A replica that the successor cannot take goes to another daemon.
    boolean useless =
        successor != null
            && held.stream().allMatch(set -> misfit(set, place, successor, places) != null);
    for (LoggedSet placed : held) {
      SetConfig config = placed.config();
      String volume = "the replica of volume '" + placed.volume().getName() + "' on ";
      // A set that a restore has found names only the first daemon that reported it.
      boolean incomplete =
          RestorePhase.of(placed.record()) == RestorePhase.SEARCHING
              && placed.volume().getReplicas() > 1;
      if (!place.heard() && config.members().size() == 1 && !incomplete) {
        String name = placed.volume().getName();
        if (placed.volume().hasDeletion()) {
          return volume
              + place.name()
              + " is the only one"
              + Deletions.adviceIfHeld(placed.volume());
        }
        return "the only replica of files of volume '"
            + name
            + "' is on "
            + place.name()
            + "; if that disk can still be read, mend or copy it, and start its daemon; if it is"
            + " lost for good, so are they: copy the files on other disks to another volume,"
            + " delete this one (lockstep volume delete "
            + name
            + " --force), then repeat this command";
      }
      if (useless) {
        return volume + place.name() + misfit(placed, place, successor, places);
      }
      Step step = rules.next(config, placed.volume().getReplicas(), places, bytes(config));
      if (successor != null
          && config.open()
          && step instanceof Step.Keep keep
          && !keep.waitsFor().isEmpty()) {
        return volume + place.name() + " has nowhere to go: " + keep.waitsFor();
      }
    }
    return null;
  }

  /** Why the successor cannot take a replica of this set, or null if it can. */
  private @Nullable String misfit(
      LoggedSet set, Place old, Place successor, Map<UUID, Place> places) {
    SetConfig config = set.config();
    if (has(set, successor)) {
      boolean begun = config.members().size() > set.volume().getReplicas();
      return begun ? null : " cannot go to " + successor.name() + ", which has one";
    }
    List<Place> others =
        places.values().stream()
            .filter(each -> has(set, each) && each.retirement() == null)
            .toList();
    if (!successor.isApartFrom(others)) {
      return " cannot go to " + successor.name() + ", whose machine has one";
    }
    if (old.heard() && !set.placed().belongsOn(successor)) {
      return " cannot go to "
          + successor.name()
          + ", which lacks the class "
          + set.placed().diskClass();
    }
    return successor.freeBytes() > bytes(config) ? null : " does not fit on " + successor.name();
  }

  /** The size of the largest replica in step. */
  private long bytes(SetConfig config) {
    return config.readers().stream()
        .map(member -> daemons.get(member.daemon()))
        .mapToLong(daemon -> daemon == null ? 0 : daemon.allocatedBytes(config.set()))
        .max()
        .orElse(0);
  }

  /** Forgets a daemon that has no replica. One that runs would only register again. */
  public void forget(ForgetDaemon order, Consumer<Reply> then) {
    Daemon daemon = daemons.get(Convert.uuid(order.getDaemon()));
    if (daemon != null && daemons.isAlive(daemon.id(), ports.nowNs())) {
      then.accept(stillRuns(daemon.name()));
    } else {
      forget(order.getDaemon(), then);
    }
  }

  private static Reply stillRuns(String daemon) {
    return Replies.failure(ErrorCode.RESOURCE_BUSY, daemon + " still runs: stop it first");
  }

  private void forget(ByteString daemon, Consumer<Reply> then) {
    ports.log(
        LogOperation.newBuilder().setForgetDaemon(ForgetDaemon.newBuilder().setDaemon(daemon)),
        then);
  }

  /** Logs a zone, a class, or that a daemon shall not retire after all. */
  public void configure(ConfigureDaemon change, Consumer<Reply> then) {
    if (!change.getDiskClass().isEmpty() && !DiskClass.isWord(change.getDiskClass())) {
      then.accept(Replies.failure(ErrorCode.INVALID_ARGUMENT, "a class is " + DiskClass.EXPECTED));
    } else {
      ports.log(LogOperation.newBuilder().setConfigureDaemon(change), then);
    }
  }

  /** OK if a new volume can have so many replicas in this class. */
  public Reply checkClass(String diskClass, int replicas) {
    return new ClassCheck(daemons.places(ports.nowNs()).values()).of(diskClass, replicas);
  }

  /** OK unless the change gives a volume a class into which it does not fit. */
  public Reply checkClass(ConfigureVolume change) {
    String wanted = change.getOptions().getDiskClass();
    VolumeRecord volume =
        wanted.isEmpty() ? null : ports.catalogue(catalogue -> catalogue.volume(change.getName()));
    if (volume == null || wanted.equals(volume.getOptions().getDiskClass())) {
      return Replies.OK;
    }
    Reply checked = checkClass(wanted, volume.getReplicas());
    String shortage = Replies.isOk(checked) ? forecast().againstClass(volume, wanted) : null;
    return shortage == null ? checked : Replies.failure(ErrorCode.NO_SPACE, shortage);
  }

  /** Logs the new numbers of a volume, unless its further replicas have nowhere to go (P25). */
  public void change(ChangeVolume change, Consumer<Reply> then) {
    Reply checked = change.getReplicas() == 0 ? Replies.OK : checkReplicas(change);
    if (Replies.isOk(checked)) {
      ports.log(LogOperation.newBuilder().setChangeVolume(change), then);
    } else {
      then.accept(checked);
    }
  }

  private Reply checkReplicas(ChangeVolume change) {
    String bad = VolumeOperations.badReplicas(change.getReplicas());
    if (bad != null) {
      return Replies.failure(ErrorCode.INVALID_ARGUMENT, bad);
    }
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(change.getName()));
    boolean grows = volume != null && change.getReplicas() > volume.getReplicas();
    String shortage = grows ? forecast().againstReplicas(volume, change.getReplicas()) : null;
    return shortage == null ? Replies.OK : Replies.failure(ErrorCode.NO_SPACE, shortage);
  }

  /** Logs when repairs begin, or that they pause. */
  public void set(SetRepair change, Consumer<Reply> then) {
    if (change.getAfterMs() < 0) {
      then.accept(
          Replies.failure(ErrorCode.INVALID_ARGUMENT, "the time before a repair is too long"));
    } else {
      ports.log(LogOperation.newBuilder().setSetRepair(change), then);
    }
  }

  /** Names the disks whose replicas could not be rebuilt. */
  public Reply losses() {
    return Reply.newBuilder()
        .setListMoves(ListMovesReply.newBuilder().addAllUnfit(forecast().againstLosses()))
        .build();
  }

  /** Plans anew, so that the answer shows an order that was logged since the last tick. */
  public Reply moves() {
    Map<Long, LoggedSet> sets = inUse();
    SetRepair settings = settings();
    Map<UUID, Place> places = daemons.places(ports.nowNs());
    return Reply.newBuilder()
        .setListMoves(
            new MoveRows(daemons, ports.nowNs())
                .of(
                    advance(sets, settings),
                    sets,
                    daemon ->
                        places.containsKey(daemon)
                            && places.get(daemon).retirement() != null
                            && !isStuck(daemon))
                .setRepairAfterMs(settings.getAfterMs())
                .setPaused(settings.getPaused()))
        .build();
  }
}
