package io.lockstep.metadata.catalogue;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
   */
  public record Place(
      UUID daemon,
      String name,
      long incarnation,
      boolean heard,
      long freeBytes,
      String machine,
      String zone,
      @Nullable Retired retirement) {
    /** In no zone. */
    public Place(
        UUID daemon,
        String name,
        long incarnation,
        boolean heard,
        long freeBytes,
        String machine,
        @Nullable Retired retirement) {
      this(daemon, name, incarnation, heard, freeBytes, machine, "", retirement);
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
  }

  private static final Step KEEP = new Step.Keep("");

  /**
   * @param replicas how many members the volume wants
   * @param places all daemons of the cluster
   * @param bytes the room that a replica of this set needs
   */
  public final Step next(SetConfig config, int replicas, Map<UUID, Place> places, long bytes) {
    if (!config.open()) {
      return new Step.Keep("the set is closed until enough of its members are back");
    }
    List<Member> retiring = new ArrayList<>();
    List<Member> staying = new ArrayList<>();
    for (Member member : config.members()) {
      (retirement(member, places) == null ? staying : retiring).add(member);
    }
    if (!retiring.isEmpty() && mayLeave(staying, replicas)) {
      return new Step.Leave(retiring);
    }
    List<Member> gone = retiring.stream().filter(member -> isGone(member, places)).toList();
    if (!gone.isEmpty() && inStepWithout(config, gone) >= Math.max(1, config.minReplicas())) {
      return new Step.Leave(gone);
    }
    return staying.size() < replicas ? join(config, retiring, places, bytes) : KEEP;
  }

  /** P9: whether the members that stay have all that the others have. */
  protected boolean mayLeave(List<Member> staying, int replicas) {
    return staying.stream().filter(member -> member.mode() == MemberMode.RW).count()
        >= Math.max(1, replicas);
  }

  private static long inStepWithout(SetConfig config, List<Member> gone) {
    return config.readers().stream().filter(member -> !gone.contains(member)).count();
  }

  private static @Nullable Retired retirement(Member member, Map<UUID, Place> places) {
    Place place = places.get(member.daemon());
    return place == null ? null : place.retirement();
  }

  private static boolean isGone(Member member, Map<UUID, Place> places) {
    Place place = places.get(member.daemon());
    return place != null
        && place.retirement() != null
        && place.retirement().gone()
        && !place.heard();
  }

  private static Step join(
      SetConfig config, List<Member> retiring, Map<UUID, Place> places, long bytes) {
    for (Member member : retiring) {
      Retired retired = retirement(member, places);
      Place successor =
          retired == null || retired.successor() == null ? null : places.get(retired.successor());
      if (successor != null
          && successor.retirement() == null
          && config.memberOn(successor.daemon()) == null) {
        return successor.heard()
            ? new Step.Join(successor)
            : new Step.Keep(successor.name() + " does not answer");
      }
    }
    List<Place> taken =
        config.members().stream()
            .filter(member -> !retiring.contains(member) && places.containsKey(member.daemon()))
            .map(member -> places.get(member.daemon()))
            .toList();
    Stream<Place> withRoom =
        places.values().stream()
            .filter(place -> config.memberOn(place.daemon()) == null && place.freeBytes() > bytes);
    return best(withRoom, taken)
        .<Step>map(Step.Join::new)
        .orElse(
            new Step.Keep(
                "no storage daemon on another machine has room for it, so start one more"));
  }

  /**
   * Chooses the daemon for one more replica beside those on {@code taken}: one on another machine,
   * in the zone with the fewest replicas, with the most free space.
   */
  public static Optional<Place> best(Stream<Place> candidates, List<Place> taken) {
    return candidates
        .filter(place -> place.heard() && place.retirement() == null)
        .filter(place -> taken.stream().noneMatch(place::sharesMachine))
        .min(
            Comparator.comparingLong(
                    (Place place) -> taken.stream().filter(place::sharesZone).count())
                .thenComparingLong(place -> -place.freeBytes())
                .thenComparing(Place::daemon));
  }
}
