package io.lockstep.metadata.placement;

import io.lockstep.core.Member;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.metadata.sets.PlacementRules.Place;
import io.lockstep.metadata.sets.PlacementRules.Step;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * Decides which repairs and moves run now (P23): repairs before moves, and first those of the sets
 * with the fewest copies. {@link PlacementRules} decide the steps of each one.
 *
 * <p>Nothing here is logged, and forgetting it endangers no replica. A new leader finishes the
 * repairs that it finds. It takes an unfinished move for a member too many, and plans anew.
 *
 * <p>Confined to the master agent.
 */
public final class Planner {
  /** A search for moves that found none is not repeated sooner. */
  private static final long SEARCH_PAUSE_NS = 5_000_000_000L;

  private static final String PAUSED = "repair is paused";
  private static final String OUTAGE = "more than a third of the machines are silent";

  /**
   * Immutable.
   *
   * @param automatic false = only the members of retiring daemons are replaced
   */
  public record Policy(boolean automatic, long repairAfterNs, boolean paused) {}

  private record Route(UUID from, UUID to) {}

  private record Replica(PlacedSet set, UUID daemon) {}

  private final PlacementRules rules;
  private final Failures failures = new Failures();
  private final Departures departures = new Departures();

  /** The moves under way, by set. */
  private Map<Long, Route> moves = Map.of();

  private long searchNs;

  public Planner(PlacementRules rules, long nowNs) {
    this.rules = rules;
    this.searchNs = nowNs;
  }

  /**
   * @param joining by set, the daemon that the caller is still making a member
   */
  public Plan onTick(Layout layout, Policy policy, Map<Long, UUID> joining, long nowNs) {
    failures.onTick(layout, nowNs);
    boolean outage = policy.automatic() && isOutage(layout);
    if (outage) {
      RareBranch.MOVES_HELD_BY_OUTAGE.reach();
      // Machines return one after another, and the last ones get the whole time, too.
      failures.clear();
    }
    Round round = new Round(layout, policy, joining);
    round.repair();
    String heldBecause = policy.paused() ? PAUSED : outage ? OUTAGE : "";
    List<Balance.Move> queued = List.of();
    if (policy.automatic() && heldBecause.isEmpty() && round.calm && nowNs - searchNs >= 0) {
      queued = round.balance();
      searchNs = queued.isEmpty() && round.routes.isEmpty() ? nowNs + SEARCH_PAUSE_NS : nowNs;
    }
    moves = round.routes;
    departures.onPlanned(round.changes, joining.keySet());
    Set<Replica> waiting = waiting(layout, round.changes, queued);
    long queuedBytes = waiting.stream().mapToLong(replica -> layout.bytes(replica.set())).sum();
    return new Plan(List.copyOf(round.changes), heldBecause, waiting.size(), queuedBytes);
  }

  /** A round plans one move for each set, but all replicas outside their class have to follow. */
  private static Set<Replica> waiting(
      Layout layout, List<Plan.Change> begun, List<Balance.Move> queued) {
    Set<Replica> waiting = new HashSet<>();
    queued.forEach(move -> waiting.add(new Replica(move.set(), move.from().daemon())));
    for (PlacedSet set : layout.sets()) {
      layout.places(set).stream()
          .filter(place -> !set.belongsOn(place))
          .forEach(place -> waiting.add(new Replica(set, place.daemon())));
    }
    for (Plan.Change change : begun) {
      change.leaving().forEach(daemon -> waiting.remove(new Replica(change.set(), daemon)));
    }
    return waiting;
  }

  /** Machines that were given up or replaced do not count. */
  private boolean isOutage(Layout layout) {
    Set<String> heard = new HashSet<>();
    Set<String> all = new HashSet<>();
    for (Disk disk : layout.disks()) {
      Place place = disk.place();
      if (place.heard()) {
        heard.add(place.host());
      }
      if (place.heard() || (place.retirement() == null && !layout.setsOn(disk).isEmpty())) {
        all.add(place.host());
      }
    }
    return rules.isOutage(all.size() - heard.size(), all.size());
  }

  /** The decisions of one tick. */
  private final class Round {
    private final Layout layout;
    private final Policy policy;
    private final Map<Long, UUID> joining;
    private final CopySlots slots;
    private final List<Plan.Change> changes = new ArrayList<>();
    private final Map<Long, Route> routes = new HashMap<>();
    private final Set<Long> movable = new HashSet<>();

    /** No repair waits for its turn, and no daemon is away that is expected back. */
    private boolean calm = true;

    Round(Layout layout, Policy policy, Map<Long, UUID> joining) {
      this.layout = layout;
      this.policy = policy;
      this.joining = joining;
      this.slots = new CopySlots(layout);
    }

    /** Decides the next step of each set. Moves hold no slots yet, so they delay no repair. */
    void repair() {
      for (PlacedSet set : layout.sets()) {
        Route route = moves.get(set.id());
        if (route != null && goesOn(set, route)) {
          routes.put(set.id(), route);
          layout.onGoing(route.from(), set);
        } else {
          takeSlots(set);
        }
        if (isJoining(set)) {
          layout.onComing(joining.get(set.id()), set);
        }
      }
      layout.sets().stream()
          .collect(
              Collectors.groupingBy(
                  set -> layout.sources(set).size(), TreeMap::new, Collectors.toList()))
          .values()
          .forEach(equallyUrgent -> equallyUrgent.forEach(this::decide));
    }

    private boolean isJoining(PlacedSet set) {
      UUID daemon = joining.get(set.id());
      return daemon != null && set.config().memberOn(daemon) == null;
    }

    private void takeSlots(PlacedSet set) {
      slots.takeForHeals(set);
      if (isJoining(set)) {
        slots.take(set, joining.get(set.id()));
      }
    }

    /**
     * A move is given up if its target is full or has the wrong class by now, or if the set needs a
     * repair.
     */
    private boolean goesOn(PlacedSet set, Route route) {
      Disk to = layout.disk(route.to());
      return set.config().memberOn(route.from()) != null
          && (set.config().memberOn(route.to()) != null || isJoining(set))
          && to != null
          && to.place().freeBytes() > 0
          && set.belongsOn(to.place())
          && overdue(set).isEmpty()
          && retiring(set).isEmpty();
    }

    private Set<UUID> overdue(PlacedSet set) {
      return policy.automatic() ? failures.overdue(set, rules, policy.repairAfterNs()) : Set.of();
    }

    private List<UUID> retiring(PlacedSet set) {
      return layout.places(set).stream()
          .filter(place -> place.retirement() != null)
          .map(Place::daemon)
          .toList();
    }

    private void decide(PlacedSet set) {
      List<Member> members = set.config().members();
      Route route = routes.get(set.id());
      Set<UUID> leaving = new TreeSet<>(route == null ? overdue(set) : Set.of(route.from()));
      leaving.addAll(retiring(set));
      Set<UUID> lost = new HashSet<>();
      for (Member member : members) {
        calm &= layout.isHeard(member) || leaving.contains(member.daemon());
        if (layout.replica(set, member).lost()) {
          lost.add(member.daemon());
        }
      }
      Step step = isJoining(set) ? PlacementRules.KEEP : next(set, leaving, lost);
      if (!leaving.isEmpty() || members.size() != set.replicas() || step instanceof Step.Join) {
        changes.add(new Plan.Change(set, step, List.copyOf(leaving), route != null));
      } else if (step.equals(PlacementRules.KEEP)
          && !set.pinned()
          && !joining.containsKey(set.id())
          && members.stream().noneMatch(member -> layout.replica(set, member).incomplete())
          && layout.sources(set).size() == members.size()) {
        movable.add(set.id());
      }
    }

    private Step next(PlacedSet set, Set<UUID> leaving, Set<UUID> lost) {
      Step step =
          rules.next(set.config(), set.replicas(), layout.places(), leaving, lost, new Choice(set));
      if (step instanceof Step.Join named && !fits(set, named.place())) {
        // A successor that an operator has named takes only what fits.
        step =
            target(
                set,
                layout.places(set).stream()
                    .filter(place -> !leaving.contains(place.daemon()))
                    .toList());
      }
      if (step instanceof Step.Join join) {
        if (!tryBegin(set, join.place().daemon())) {
          RareBranch.MOVE_WAITS_FOR_SLOT.reach();
          calm = false;
          return PlacementRules.KEEP;
        }
        layout.onComing(join.place().daemon(), set);
      }
      if (step instanceof Step.Leave leave) {
        // Otherwise all sets of a volume that gets fewer replicas would stay on the same disk.
        leave.members().stream()
            .filter(member -> !leaving.contains(member.daemon()))
            .forEach(member -> layout.onGoing(member.daemon(), set));
        return guarded(set, leave);
      }
      return step;
    }

    private boolean fits(PlacedSet set, Place place) {
      return layout.roomBytes(layout.disk(place.daemon())) > layout.bytesOn(place.daemon(), set)
          && (set.belongsOn(place) || lacksCopy(set));
    }

    /** Whether too few machines have a replica that works, or is expected back. */
    private boolean lacksCopy(PlacedSet set) {
      Set<UUID> failed = new HashSet<>(retiring(set));
      layout.sources(set).forEach(member -> failed.remove(member.daemon()));
      overdue(set).stream().filter(daemon -> !onlyLacksRoom(set, daemon)).forEach(failed::add);
      long machines =
          layout.places(set).stream()
              .filter(place -> !failed.contains(place.daemon()))
              .map(Place::host)
              .distinct()
              .count();
      return machines < set.replicas();
    }

    /** Such a replica heals when its class has room again. A full class must not fill another. */
    private boolean onlyLacksRoom(PlacedSet set, UUID daemon) {
      Disk disk = layout.disk(daemon);
      return disk != null
          && disk.isFull()
          && set.belongsOn(disk.place())
          && disk.place().heard()
          && !disk.failed()
          && !disk.replica(set.id()).lost();
    }

    /** Chooses among the disks for one set. */
    private final class Choice implements PlacementRules.Joiner {
      private final PlacedSet set;

      Choice(PlacedSet set) {
        this.set = set;
      }

      @Override
      public Step join(List<Place> taken) {
        return target(set, taken);
      }

      @Override
      public Comparator<Place> keeping() {
        return Comparator.comparing(
            place -> layout.disk(place.daemon()),
            Comparator.comparing((Disk disk) -> disk.replica(set.id()).incomplete())
                .thenComparing(Disk::suspect)
                .thenComparing(disk -> !set.belongsOn(disk.place()))
                .thenComparingDouble(layout::fill));
      }
    }

    /**
     * I14: a member in step may lack single objects, of which one that leaves has the last copy.
     */
    private Step guarded(PlacedSet set, Step.Leave leave) {
      if (set.pinned() && leave.members().stream().anyMatch(layout.sources(set)::contains)) {
        RareBranch.MOVE_WAITS_FOR_CLONE_OR_REVERT.reach();
        return new Step.Keep("a clone or a revert of the volume has to end first");
      }
      if (leave.members().stream()
          .allMatch(member -> PlacementRules.isGone(member, layout.places()))) {
        return leave;
      }
      for (Member member : layout.sources(set)) {
        Disk.Replica replica = layout.replica(set, member);
        boolean stays = !leave.members().contains(member);
        if (stays && replica.incomplete()) {
          RareBranch.MOVE_WAITS_FOR_MISSING_COPY.reach();
          return new Step.Keep(
              layout.places().get(member.daemon()).name() + " cannot heal some files");
        }
        if (stays && replica.epoch() < set.config().epoch()) {
          return PlacementRules.KEEP;
        }
      }
      return departures.permit(layout, set, leave);
    }

    private Step target(PlacedSet set, List<Place> taken) {
      boolean ordered = !retiring(set).isEmpty() || set.config().members().size() < set.replicas();
      if (!ordered && (policy.paused() || !policy.automatic())) {
        return policy.paused() ? new Step.Keep(PAUSED) : PlacementRules.KEEP;
      }
      if (layout.sources(set).isEmpty()) {
        RareBranch.MOVE_HAS_NO_SOURCE.reach();
        return new Step.Keep("none of its replicas in step answers");
      }
      Optional<Disk> target =
          lacksCopy(set)
              ? layout.repairTarget(set, taken, slots::mayReceive)
              : layout.target(set, taken, slots::mayReceive);
      return target
          .<Step>map(disk -> new Step.Join(disk.place()))
          .orElse(PlacementRules.noRoomIn(set.diskClass()));
    }

    private boolean tryBegin(PlacedSet set, UUID target) {
      boolean free = slots.mayReceive(target) && slots.maySend(set);
      if (free) {
        slots.take(set, target);
      }
      return free;
    }

    /** Begins the moves whose daemons have free slots, and returns the others. */
    List<Balance.Move> balance() {
      layout.sets().stream().filter(set -> routes.containsKey(set.id())).forEach(this::takeSlots);
      List<Balance.Move> queued = new ArrayList<>();
      for (Balance.Move move : new Balance(layout, movable).plan()) {
        Route route = new Route(move.from().daemon(), move.to().daemon());
        if (tryBegin(move.set(), route.to())) {
          RareBranch.MOVE_FOR_BALANCE.reach();
          routes.put(move.set().id(), route);
          Step join = new Step.Join(move.to().place());
          changes.add(new Plan.Change(move.set(), join, List.of(route.from()), true));
        } else {
          queued.add(move);
        }
      }
      return queued;
    }
  }
}
