package io.lockstep.metadata.placement;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.metadata.sets.PlacementRules.Step;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * Keeps members in their set while they may have the last good copy of a block (P23). A newcomer
 * verifies each block that it gets, and then reads all back, so a move or a repair needs no more.
 * Otherwise the members that stay must end a scrub first. A new leader knows no newcomers, and so
 * asks for that scrub.
 *
 * <p>Confined to the master agent.
 */
final class Departures {
  /** By set, the daemons that were chosen to join since it last had no member too many. */
  private Map<Long, Set<UUID>> newcomers = Map.of();

  /**
   * @param joining the sets whose new member may not be in the log yet
   */
  void onPlanned(List<Plan.Change> changes, Set<Long> joining) {
    Map<Long, Set<UUID>> next = new HashMap<>();
    for (Plan.Change change : changes) {
      PlacedSet set = change.set();
      boolean goesOn = set.config().members().size() > set.replicas() || joining.contains(set.id());
      Set<UUID> daemons = new HashSet<>(goesOn ? newcomers(set) : Set.of());
      if (change.step() instanceof Step.Join join) {
        daemons.add(join.place().daemon());
      }
      next.put(set.id(), daemons);
    }
    newcomers = next;
  }

  private Set<UUID> newcomers(PlacedSet set) {
    return newcomers.getOrDefault(set.id(), Set.of());
  }

  /** Returns the part of this step that is safe now, or the scrub that it has to wait for. */
  Step permit(Layout layout, PlacedSet set, Step.Leave leave) {
    List<Member> staying =
        set.config().members().stream()
            .filter(member -> !leave.members().contains(member))
            .toList();
    List<Member> unproven =
        staying.stream()
            .filter(member -> layout.replica(set, member).scrubbed() != Disk.Scrubbed.WHOLE)
            .toList();
    List<Disk.Scrubbed> fresh =
        staying.stream()
            .filter(member -> newcomers(set).contains(member.daemon()))
            .map(member -> layout.replica(set, member).scrubbed())
            .filter(scrubbed -> scrubbed != Disk.Scrubbed.DAMAGED)
            .toList();
    if (unproven.isEmpty()
        || fresh.stream().anyMatch(scrubbed -> scrubbed != Disk.Scrubbed.UNREAD)) {
      return leave;
    }
    List<Member> useless =
        leave.members().stream().filter(member -> hasNothingToGive(layout, set, member)).toList();
    if (!useless.isEmpty()) {
      return new Step.Leave(useless);
    }
    return fresh.isEmpty() ? new Step.Scrub(unproven) : PlacementRules.KEEP;
  }

  /** Other members that are silent or out of step may still mend a block (I14). */
  private boolean hasNothingToGive(Layout layout, PlacedSet set, Member member) {
    return PlacementRules.isGone(member, layout.places())
        || (member.mode() != MemberMode.RW && newcomers(set).contains(member.daemon()));
  }
}
