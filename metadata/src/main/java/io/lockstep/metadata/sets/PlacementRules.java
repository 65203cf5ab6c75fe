package io.lockstep.metadata.sets;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which storage daemons hold one replica set, one change of its members at a time. The
 * members on retiring daemons are replaced first and leave afterwards (P9):
 *
 * <pre>
 * 1=RW 2=RW 3=RW          the daemon of member 2 retires
 * 1=RW 2=RW 3=RW 4=WO     another daemon joins; every object is copied to it
 * 1=RW 2=RW 3=RW 4=RW     it is in step: as many stay in step as the volume has replicas
 * 1=RW 3=RW 4=RW          member 2 leaves
 * </pre>
 *
 * <p>Repairs and moves take the same steps. If the reason for one ends half-way, the set has a
 * member too many: the first ones that are in step stay (P23).
 *
 * <p>Each decision follows from the configuration and the daemons of now, so no step has to be
 * remembered, and a new leader goes on. Immutable.
 */
public class PlacementRules {
  public static final PlacementRules PRODUCTION = new PlacementRules();

  protected PlacementRules() {}

  /**
   * A storage daemon as the master knows it. Immutable.
   *
   * @param machine two members of a set are never on one machine; empty = a machine of its own
   * @param zone the members of a set are spread over the zones; empty = a zone of its own
   * @param retirement null if the daemon stays
   * @param diskClass empty = none
   */
  public record Place(
      UUID daemon,
      String name,
      long incarnation,
      boolean heard,
      long freeBytes,
      String machine,
      String zone,
      @Nullable Retired retirement,
      String diskClass) {
    public boolean takesReplicas() {
      return heard && retirement == null;
    }

    /** The same daemon under this order. */
    public Place with(Retired order) {
      return new Place(
          daemon, name, incarnation, heard, freeBytes, machine, zone, order, diskClass);
    }

    /** Equal for the daemons of one machine. */
    public String host() {
      return machine.isEmpty() ? daemon.toString() : machine;
    }

    /** Whether none of the others is on this daemon's machine. */
    public boolean isApartFrom(List<Place> others) {
      return others.stream().noneMatch(this::sharesMachine);
    }

    /** How many of the others are in this daemon's zone. */
    public long inItsZone(List<Place> others) {
      return others.stream().filter(this::sharesZone).count();
    }

    private boolean sharesMachine(Place other) {
      return daemon.equals(other.daemon) || (!machine.isEmpty() && machine.equals(other.machine));
    }

    private boolean sharesZone(Place other) {
      return !zone.isEmpty() && zone.equals(other.zone);
    }
  }

  /**
   * The order that a daemon shall retire. Immutable.
   *
   * @param successor takes its place in every set; null = any daemon with room
   * @param gone it never comes back
   */
  public record Retired(@Nullable UUID successor, boolean gone) {}

  /** The next change of a set's members. Immutable. */
  public sealed interface Step {
    /**
     * No change now.
     *
     * @param waitsFor what has to happen first; empty = the heal, or nothing
     */
    record Keep(String waitsFor) implements Step {}

    /** This daemon becomes a new member, which has to heal. */
    record Join(Place place) implements Step {}

    /** These members leave the set. */
    record Leave(List<Member> members) implements Step {}

    /** Members leave when a scrub has shown that these, which stay, are whole. */
    record Scrub(List<Member> awaited) implements Step {}
  }

  /** Decides where a set gets one more member, and where it keeps one. */
  public interface Joiner {
    /**
     * @param taken the daemons of the members that stay
     */
    Step join(List<Place> taken);

    /** Of members that are otherwise equal, those on the first daemons stay. */
    default Comparator<Place> keeping() {
      return ROOMIEST;
    }
  }

  private static final Comparator<Place> ROOMIEST =
      Comparator.comparingLong(place -> -place.freeBytes());

  public static final Step KEEP = new Step.Keep("");

  public static final Step.Keep NO_ROOM =
      new Step.Keep(
          "no storage daemon on another machine has room for it, so add a disk: lockstep storage add DIR");

  /** {@link #NO_ROOM} for a replica that must stay in this class. */
  public static Step.Keep noRoomIn(String diskClass) {
    return diskClass.isEmpty() ? NO_ROOM : new Step.Keep(NO_ROOM.waitsFor() + ":" + diskClass);
  }

  /**
   * The next step if only retiring daemons are replaced, and no other set needs room.
   *
   * @param replicas how many members the volume wants
   * @param places all daemons of the cluster
   * @param bytes the room that a replica of this set needs
   */
  public final Step next(SetConfig config, int replicas, Map<UUID, Place> places, long bytes) {
    List<Place> withRoom =
        places.values().stream()
            .filter(place -> config.memberOn(place.daemon()) == null && place.freeBytes() > bytes)
            .toList();
    return next(
        config,
        replicas,
        places,
        Set.of(),
        Set.of(),
        taken -> best(withRoom.stream(), taken).<Step>map(Step.Join::new).orElse(NO_ROOM));
  }

  /**
   * @param replaced daemons whose members leave this set as those of retiring daemons do
   * @param lost daemons that report that their replica of this set is gone
   */
  public final Step next(
      SetConfig config,
      int replicas,
      Map<UUID, Place> places,
      Set<UUID> replaced,
      Set<UUID> lost,
      Joiner joiner) {
    if (!config.open()) {
      return new Step.Keep("the set is closed until enough of its members are back");
    }
    List<Member> leaving = new ArrayList<>();
    List<Member> staying = new ArrayList<>();
    for (Member member : config.members()) {
      boolean leaves = retirement(member, places) != null || replaced.contains(member.daemon());
      (leaves ? leaving : staying).add(member);
    }
    if (config.members().size() > replicas) {
      List<Member> present =
          staying.stream()
              .filter(member -> !lost.contains(member.daemon()))
              .filter(member -> isPresent(member, places.get(member.daemon())))
              .toList();
      List<Member> kept =
          spread(present, places, joiner.keeping()).stream().limit(replicas).toList();
      if (mayLeave(kept, replicas)) {
        return new Step.Leave(config.members().stream().filter(m -> !kept.contains(m)).toList());
      }
    }
    List<Member> gone = leaving.stream().filter(member -> isGone(member, places)).toList();
    if (!gone.isEmpty() && inStepWithout(config, gone) >= Math.max(1, config.minReplicas())) {
      return new Step.Leave(gone);
    }
    List<Place> taken =
        staying.stream()
            .map(member -> places.get(member.daemon()))
            .filter(Objects::nonNull)
            .toList();
    // After a restore, a member's daemon may not have registered yet.
    int unknown = staying.size() - taken.size();
    if (unknown + taken.stream().map(Place::host).distinct().count() >= replicas) {
      return KEEP;
    }
    return successor(config, leaving, places, taken).orElseGet(() -> joiner.join(taken));
  }

  /** P9: whether the members that stay have all that the others have. */
  protected boolean mayLeave(List<Member> staying, int replicas) {
    return staying.stream().filter(member -> member.mode() == MemberMode.RW).count()
        >= Math.max(1, replicas);
  }

  /** P23: whether a member counts as a copy. The log calls a dead one RW until a write fails. */
  protected boolean isPresent(Member member, @Nullable Place place) {
    return place != null && place.heard() && place.incarnation() == member.incarnation();
  }

  /** P23: whether a member that has failed for so long is replaced. */
  public boolean isOverdue(long failedNs, long repairAfterNs) {
    return failedNs >= repairAfterNs;
  }

  /** P23: whether the members on a disk are replaced without waiting for the repair time. */
  public boolean needsNoWait(boolean reportedAsFailed) {
    return reportedAsFailed;
  }

  /** P23: whether so many machines are silent that the network or the power is the likely cause. */
  public boolean isOutage(int silentMachines, int machines) {
    return 3 * silentMachines > machines;
  }

  /** P25: whether a set takes the higher {@code min-replicas} of its volume. */
  public boolean raisesMinimum(int inStep, int replicas) {
    return inStep >= replicas;
  }

  /** P25: whether more replicas void a proposal, made for fewer, that members leave. */
  public boolean outdatesLeaves() {
    return true;
  }

  /** P25: whether a restored volume keeps the replicas that it has gained since the backup. */
  public boolean keepsReplicasAfterRestore() {
    return true;
  }

  /** One member for each machine, those first that are most worth keeping. */
  private static List<Member> spread(
      List<Member> members, Map<UUID, Place> places, Comparator<Place> order) {
    List<Member> left = new ArrayList<>(members);
    List<Member> spread = new ArrayList<>();
    List<Place> taken = new ArrayList<>();
    while (!left.isEmpty()) {
      Member next =
          Collections.min(
              left,
              Comparator.comparing((Member member) -> member.mode() != MemberMode.RW)
                  .thenComparing(member -> places.get(member.daemon()), preference(taken, order)));
      spread.add(next);
      taken.add(places.get(next.daemon()));
      left.removeIf(member -> !places.get(member.daemon()).isApartFrom(taken));
    }
    return spread;
  }

  private static long inStepWithout(SetConfig config, List<Member> gone) {
    return config.readers().stream().filter(member -> !gone.contains(member)).count();
  }

  private static @Nullable Retired retirement(Member member, Map<UUID, Place> places) {
    Place place = places.get(member.daemon());
    return place == null ? null : place.retirement();
  }

  /** Whether an operator has given the member's daemon up, and it is silent. */
  public static boolean isGone(Member member, Map<UUID, Place> places) {
    Place place = places.get(member.daemon());
    return place != null
        && place.retirement() != null
        && place.retirement().gone()
        && !place.heard();
  }

  private static Optional<Step> successor(
      SetConfig config, List<Member> leaving, Map<UUID, Place> places, List<Place> taken) {
    for (Member member : leaving) {
      Retired retired = retirement(member, places);
      Place successor =
          retired == null || retired.successor() == null ? null : places.get(retired.successor());
      if (successor != null
          && successor.retirement() == null
          && successor.isApartFrom(taken)
          && config.memberOn(successor.daemon()) == null) {
        return Optional.of(
            successor.heard()
                ? new Step.Join(successor)
                : new Step.Keep(successor.name() + " does not answer"));
      }
    }
    return Optional.empty();
  }

  /**
   * Chooses the daemon for one more replica beside those on {@code taken}: one on another machine,
   * in the zone with the fewest replicas, with the most free space.
   */
  public static Optional<Place> best(Stream<Place> candidates, List<Place> taken) {
    return candidates
        .filter(place -> place.takesReplicas() && place.isApartFrom(taken))
        .min(preference(taken, ROOMIEST));
  }

  private static Comparator<Place> preference(List<Place> taken, Comparator<Place> order) {
    return Comparator.comparingLong((Place place) -> place.inItsZone(taken))
        .thenComparing(order)
        .thenComparing(Place::daemon);
  }
}
