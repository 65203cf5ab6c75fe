package io.lockstep.metadata.placement;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.sets.PlacementRules;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * Measures for how long each member has failed: its daemon is silent, its replica is lost, or it is
 * out of step and cannot heal. None of it is logged, so a new leader counts from its own start.
 * Confined to its {@link Planner}.
 */
final class Failures {
  /** A member on a broken disk returns again and again, and fails within this time. */
  private static final long RECOVERED_NS = 60_000_000_000L;

  private record Key(long set, int member) {}

  /**
   * @param certain the disk is known to have failed, so this is no reboot to wait for
   */
  private record Spell(long firstNs, long lastNs, boolean certain) {}

  private Map<Key, Spell> spells = Map.of();
  private long nowNs;

  void onTick(Layout layout, long tickNs) {
    nowNs = tickNs;
    Map<Key, Spell> next = new HashMap<>();
    for (PlacedSet set : layout.sets()) {
      for (Member member : set.config().members()) {
        Key key = new Key(set.id(), member.id());
        Spell spell = spells.get(key);
        if (fails(layout, set, member)) {
          Disk disk = layout.disk(member.daemon());
          next.put(
              key,
              new Spell(
                  spell == null ? nowNs : spell.firstNs(), nowNs, disk != null && disk.failed()));
        } else if (spell != null
            && member.mode() != MemberMode.RW
            && nowNs - spell.lastNs() < RECOVERED_NS) {
          next.put(key, spell);
        }
      }
    }
    spells = next;
  }

  private static boolean fails(Layout layout, PlacedSet set, Member member) {
    return !layout.isHeard(member)
        || layout.replica(set, member).lost()
        || member.mode() == MemberMode.ERR
        || (member.mode() == MemberMode.WO
            && layout.disk(member.daemon()).place().freeBytes() == 0);
  }

  /** All members count from the next tick. */
  void clear() {
    spells = Map.of();
  }

  /** The daemons of the members that fail now, and have done so for too long or for certain. */
  Set<UUID> overdue(PlacedSet set, PlacementRules rules, long repairAfterNs) {
    Set<UUID> overdue = new HashSet<>();
    for (Member member : set.config().members()) {
      Spell spell = spells.get(new Key(set.id(), member.id()));
      if (spell != null
          && spell.lastNs() == nowNs
          && (rules.needsNoWait(spell.certain())
              || rules.isOverdue(nowNs - spell.firstNs(), repairAfterNs))) {
        overdue.add(member.daemon());
      }
    }
    return overdue;
  }
}
