package io.lockstep.simulation.explore;

import io.lockstep.core.Check;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.repair.Columns.Cause;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The settling of a {@link RepairWorld}, in the order of {@code
 * metadata.server.sets.ObjectSettling}. Confined to its world.
 */
final class RepairMaster implements Cloneable {
  private enum Phase {
    IDLE,
    SEALS,
    SETTLES_READERS,
    SETTLES_HEALING,
    CLEARS
  }

  private RepairMember.Surroundings world;
  private Phase phase = Phase.IDLE;
  private Token seal = Token.NONE;
  private int source = -1;

  /** The dirty marks that the members have reported. */
  private List<DirtyMark> dirty = List.of();

  RepairMaster copyFor(RepairMember.Surroundings next) throws CloneNotSupportedException {
    RepairMaster copy = (RepairMaster) clone();
    copy.world = next;
    return copy;
  }

  boolean isIdle() {
    return phase == Phase.IDLE;
  }

  void begin(Token token) {
    seal = token;
    phase = Phase.SEALS;
    retry();
  }

  void retry() {
    phase = isIdle() ? Phase.IDLE : Phase.SEALS;
    source = -1;
    dirty = List.of();
  }

  boolean canAdvance() {
    return !isIdle() && world.writers().stream().noneMatch(member -> member.restarted);
  }

  /** The members that may be first in the configuration, which decides among equal sources. */
  List<Integer> firsts() {
    return phase == Phase.SEALS ? world.ids(MemberMode.RW) : List.of(source);
  }

  void advance(int first) {
    source = first;
    Phase now = phase;
    world.tell(() -> "the master " + now.name().toLowerCase(Locale.ROOT).replace('_', ' '));
    switch (now) {
      case SEALS -> askAll(this::trySeal, this::chooseSource);
      case SETTLES_READERS ->
          pull(
              MemberMode.RW,
              world.ids(MemberMode.WO).isEmpty() ? Phase.CLEARS : Phase.SETTLES_HEALING);
      case SETTLES_HEALING -> pull(MemberMode.WO, Phase.CLEARS);
      case CLEARS -> askAll(this::tryClear, this::end);
      case IDLE -> throw Check.unreachable("an idle master takes no step");
    }
  }

  private static boolean misses(RepairMember member) {
    return member.isReader() && member.marks.isMissing();
  }

  private void askAll(Predicate<RepairMember> request, Runnable then) {
    List<RepairMember> failed = world.writers();
    failed.removeIf(request);
    failed.stream().findFirst().ifPresentOrElse(this::onFailed, then);
  }

  private boolean trySeal(RepairMember member) {
    member.tryReset(Cause.SEAL);
    member.seal(seal);
    noteMark(member);
    return misses(member) || member.trySync();
  }

  private void noteMark(RepairMember member) {
    if (member.marks.dirty() != null && !misses(member)) {
      dirty = Stream.concat(dirty.stream(), Stream.of(member.marks.dirty())).distinct().toList();
    }
  }

  private void chooseSource() {
    List<RepairMember> copies = world.readers().stream().filter(each -> !misses(each)).toList();
    if (copies.isEmpty()) {
      retry();
      return;
    }
    RepairMember best =
        Collections.max(
            copies,
            Comparator.comparing((RepairMember each) -> !each.marks.healing())
                .thenComparing(each -> each.marks.dirty() == null ? 0 : each.marks.dirty().cycle())
                .thenComparing(RepairMember::size)
                .thenComparing(each -> each.id == source));
    source = best.id;
    phase = Phase.SETTLES_READERS;
    if (dirty.isEmpty()
        && copies.stream().allMatch(each -> !each.marks.healing() && each.size() == best.size())) {
      end();
    } else if (best.marks.healing()) {
      new RepairRun(world, source, seal, source).keep();
    }
  }

  private void pull(MemberMode mode, Phase next) {
    phase = next;
    for (RepairMember member : world.writers()) {
      if (member.mode == mode && member.id != source && !misses(member)) {
        world.startCopy(member.id, seal, source);
      }
    }
  }

  void onCopyEnded(RepairMember member, Token ofSeal, boolean done) {
    if (ofSeal.equals(seal) && !done) {
      onFailed(member);
    } else if (ofSeal.equals(seal) && phase != Phase.SEALS) {
      noteMark(member);
    }
  }

  private void onFailed(RepairMember member) {
    retry();
    if (member.isStopped() || member.unreadable) {
      world.takeOut(member);
    }
  }

  private boolean tryClear(RepairMember member) {
    return misses(member)
        || dirty.stream().allMatch(mark -> member.tryClear(mark, /* byMount= */ false));
  }

  private void end() {
    world.onSettled(world.member(source).bytes);
    for (RepairMember member : world.readers()) {
      if (misses(member)) {
        member.store(world.repair().rules().onSettledElsewhere(member.marks), true);
        world.startCopy(member.id, seal, source);
      }
    }
    seal = Token.NONE;
    phase = Phase.IDLE;
    retry();
  }

  void describe(RepairKey key) {
    key.addMembers(member -> member == source);
    key.add(phase, dirty.size());
    key.add(dirty.toArray());
  }
}
