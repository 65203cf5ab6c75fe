package io.lockstep.metadata.growth;

import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.UUID;

/**
 * Gives each mount that makes files a current replica set, out of those that {@link SetChoice}
 * offers. A mount stays with its set, because writes and post-ops are batched by set. It changes
 * when the set is no longer offered, or when fewer mounts write to the disks of another one.
 * Confined to its caller.
 */
public final class CurrentSets {
  /** For so long after its last new file, a mount is assumed to write to its set. */
  private static final long WRITING_NS = 60_000_000_000L;

  private record Choice(SetConfig set, long offeredNs) {}

  private final Map<Long, Choice> choices = new HashMap<>();

  /** By daemon: how many of the choices include it. */
  private final Map<UUID, Integer> writers = new HashMap<>();

  private Map<Long, List<SetConfig>> offers = Map.of();
  private long offeredNs;

  /**
   * @param byVolume the preferred set first
   */
  public void onOffers(Map<Long, List<SetConfig>> byVolume, long nowNs) {
    offers = byVolume;
    offeredNs = nowNs;
    for (long session : List.copyOf(choices.keySet())) {
      if (nowNs - choices.get(session).offeredNs() > WRITING_NS) {
        remove(session);
      }
    }
  }

  /** The set for a new file; 0 if none is offered, and empty if the volume is not known yet. */
  public OptionalLong choose(long session, long volume) {
    List<SetConfig> offered = offers.get(volume);
    if (offered == null || offered.isEmpty()) {
      return offered == null ? OptionalLong.empty() : OptionalLong.of(0);
    }
    Choice choice = choices.get(session);
    if (choice == null || choice.offeredNs() != offeredNs) {
      long former = choice == null ? 0 : choice.set().set();
      remove(session);
      SetConfig best =
          Collections.min(
              offered,
              Comparator.comparingInt(this::writers).thenComparing(set -> set.set() != former));
      choice = new Choice(best, offeredNs);
      choices.put(session, choice);
      best.members().forEach(member -> writers.merge(member.daemon(), 1, Integer::sum));
    }
    return OptionalLong.of(choice.set().set());
  }

  public void remove(long session) {
    Choice choice = choices.remove(session);
    if (choice != null) {
      for (Member member : choice.set().members()) {
        writers.computeIfPresent(member.daemon(), (_, count) -> count == 1 ? null : count - 1);
      }
    }
  }

  /** A write is as slow as the busiest member. */
  private int writers(SetConfig set) {
    return set.members().stream()
        .mapToInt(member -> writers.getOrDefault(member.daemon(), 0))
        .max()
        .orElse(0);
  }
}
