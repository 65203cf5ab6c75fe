package io.lockstep.tools.rollout;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The one change of the masters that is under way. Masters leave machines that are emptied, fill up
 * to three, and spread over the zones.
 *
 * <p>The new master joins before the old one is removed. The other order would pass through two
 * masters, of which only one has a vote. Immutable.
 *
 * @param from the machine that loses its master; empty = none
 * @param to the machine that gets one; empty = none
 */
public record MasterMove(String from, String to) {
  public static final MasterMove NONE = new MasterMove("", "");
  public static final int MASTERS = 3;

  /** This move while it is unfinished and possible, or else the next one. */
  public MasterMove next(Fleet fleet, Set<String> emptied) {
    SafetyMargin cluster = fleet.cluster();
    List<String> masters = cluster.masters();
    boolean unfinished =
        from.isEmpty() ? masters.size() < MASTERS && !masters.contains(to) : masters.contains(from);
    // A master that has joined is awaited, or each restart would leave one more behind.
    if (unfinished && !emptied.contains(to) && (masters.contains(to) || canTake(fleet, to))) {
      // A loss is more urgent than a zone.
      if (emptied.contains(from) || masters.stream().noneMatch(emptied::contains)) {
        return this;
      }
    }
    String leaving =
        masters.stream()
            .filter(emptied::contains)
            .min(Comparator.comparing(cluster::isWellMaster))
            .orElse("");
    if (!leaving.isEmpty() && masters.size() % 2 == 0 && masters.size() > MASTERS) {
      return new MasterMove(leaving, "");
    }
    if (masters.size() < MASTERS) {
      return best(fleet, emptied, "")
          .orElse(masters.size() == 2 ? new MasterMove(leaving, "") : NONE);
    }
    return leaving.isEmpty() ? spread(fleet, emptied) : best(fleet, emptied, leaving).orElse(NONE);
  }

  /** Whether the master on {@code from} is to be removed now. */
  public boolean isDue(Fleet fleet) {
    SafetyMargin cluster = fleet.cluster();
    if (from.isEmpty() || (!to.isEmpty() && !cluster.isWellMaster(to))) {
      return false;
    }
    List<String> rest = cluster.masters().stream().filter(each -> !each.equals(from)).toList();
    long well = rest.stream().filter(cluster::isWellMaster).count();
    if (!cluster.isWellMaster(from)) {
      return 2 * well > rest.size();
    }
    return well == rest.size()
        && fleet.nodeOf(to).stream()
            .allMatch(
                node -> node.guard() == PoolNode.Guard.CLOSED && node.pod() != PoolNode.Pod.ABSENT);
  }

  /**
   * The leader, if it must hand over before this master is removed. A leader cannot remove itself,
   * except from two masters.
   */
  public static Optional<String> leaderToChange(Fleet fleet, String removed) {
    return Optional.of(removed)
        .filter(each -> fleet.cluster().masters().size() > 2 && fleet.cluster().leads(each));
  }

  private static MasterMove spread(Fleet fleet, Set<String> emptied) {
    boolean calm =
        fleet.fault().isEmpty()
            && fleet.nodes().stream()
                .allMatch(node ->
                    node.pod() == PoolNode.Pod.READY && !node.outdated() && !node.cordoned());
    if (!calm) {
      return NONE;
    }
    if (fleet.cluster().masters().size() == MASTERS + 1) {
      // Machines have joined at the same time, or a move was given up too late.
      return fleet.cluster().masters().stream()
          .filter(fleet.known()::contains)
          .min(
              Comparator.comparingLong((String each) -> -neighbours(fleet, each, each))
                  .thenComparing(fleet.cluster()::votes))
          .map(surplus -> new MasterMove(surplus, ""))
          .orElse(NONE);
    }
    return fleet.cluster().masters().stream()
        .sorted(Comparator.comparing(fleet.cluster()::leads))
        .flatMap(master -> best(fleet, emptied, master).stream())
        .filter(move -> !zone(fleet, move.to).isEmpty())
        .filter(
            move -> neighbours(fleet, move.to, move.from) < neighbours(fleet, move.from, move.from))
        .findFirst()
        .orElse(NONE);
  }

  /** A reinstalled node gets its own master back. */
  private static Optional<MasterMove> best(Fleet fleet, Set<String> emptied, String from) {
    return fleet.known().stream()
        .filter(each ->
            canTake(fleet, each)
                && !emptied.contains(each)
                && !fleet.cluster().masters().contains(each))
        .min(
            Comparator.comparing((String each) -> !fleet.nodeOf(each).equals(fleet.nodeOf(from)))
                .thenComparing(fleet::isCordoned)
                .thenComparingLong(each -> neighbours(fleet, each, from)))
        .map(to -> new MasterMove(from, to));
  }

  private static boolean canTake(Fleet fleet, String machine) {
    return fleet.cluster().isAlive(machine)
        && fleet.nodeOf(machine).filter(node -> node.pod() != PoolNode.Pod.ABSENT).isPresent();
  }

  /** How many masters are in the zone of the machine, without the one that leaves. */
  private static long neighbours(Fleet fleet, String machine, String leaving) {
    String zone = zone(fleet, machine);
    return fleet.cluster().masters().stream()
        .filter(each -> !zone.isEmpty() && !each.equals(leaving) && zone(fleet, each).equals(zone))
        .count();
  }

  private static String zone(Fleet fleet, String machine) {
    return fleet.nodeOf(machine).map(PoolNode::zone).orElse("");
  }
}
