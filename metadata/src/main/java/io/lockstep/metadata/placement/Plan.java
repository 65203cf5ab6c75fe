package io.lockstep.metadata.placement;

import io.lockstep.metadata.sets.PlacementRules.Step;
import java.util.List;
import java.util.UUID;

/**
 * What a {@link Planner} has decided in one round. Immutable.
 *
 * @param changes of the sets whose members are not as they should be, the most urgent first
 * @param heldBecause why no repair or move begins by itself; empty = they do
 * @param queuedMoves not begun: those that are planned, and all others into a class
 * @param queuedBytes of those moves
 */
public record Plan(List<Change> changes, String heldBecause, int queuedMoves, long queuedBytes) {
  /**
   * The next step of one set. Immutable.
   *
   * @param leaving the daemons whose members are being replaced
   * @param balancing the only purpose is to even out the disks or the zones, or to reach the
   *     volume's class
   */
  public record Change(PlacedSet set, Step step, List<UUID> leaving, boolean balancing) {}
}
