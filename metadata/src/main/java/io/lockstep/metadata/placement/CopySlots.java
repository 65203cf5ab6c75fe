package io.lockstep.metadata.placement;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;

/**
 * Limits the copies that a daemon takes part in at once. They share its heal rate, so more of them
 * would only make the most urgent one end later. Confined to one round of decisions.
 */
final class CopySlots {
  private static final int RECEIVING_MAX = 2;

  /** Each member in step counts as a source, though a copy reads from only one at a time. */
  private static final int SENDING_MAX = 4;

  private final Layout layout;
  private final Map<UUID, Integer> receiving = new HashMap<>();
  private final Map<UUID, Integer> sending = new HashMap<>();

  CopySlots(Layout layout) {
    this.layout = layout;
  }

  /** Counts the heals of this set. One that cannot go on must not hold up other sets. */
  void takeForHeals(PlacedSet set) {
    for (Member member : set.config().members()) {
      if (member.mode() == MemberMode.WO
          && set.config().open()
          && layout.isHeard(member)
          && !layout.replica(set, member).stalled()
          && !layout.replica(set, member).lost()) {
        take(set, member.daemon());
      }
    }
  }

  boolean mayReceive(UUID daemon) {
    return receiving.getOrDefault(daemon, 0) < RECEIVING_MAX;
  }

  boolean maySend(PlacedSet set) {
    return layout.sources(set).stream()
        .allMatch(source -> sending.getOrDefault(source.daemon(), 0) < SENDING_MAX);
  }

  void take(PlacedSet set, UUID target) {
    receiving.merge(target, 1, Integer::sum);
    layout.sources(set).forEach(source -> sending.merge(source.daemon(), 1, Integer::sum));
  }
}
