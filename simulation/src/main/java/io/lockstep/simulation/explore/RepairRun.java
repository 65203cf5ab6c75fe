package io.lockstep.simulation.explore;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Token;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.heal.SourceState;
import io.lockstep.storage.heal.TakenRanges;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.Columns.Cause;
import io.lockstep.storage.repair.CopyRepair;
import io.lockstep.storage.repair.CopyState;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.repair.Verdict;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The heal or the settling of one member's copy, in the order of {@code storage.heal.ObjectRepair}.
 * Confined to its world.
 */
final class RepairRun implements Cloneable {
  private enum Phase {
    LISTS,
    ASKS,
    BEGINS,
    READS,
    WRITES,
    CLEARS_PENDING,
    FINISHES,
    GIVES_UP
  }

  /** How the last try of a heal has ended. */
  private enum Last {
    NONE,
    DONE,
    FAILED,
    BAD_SOURCES,
    BAD_COPY
  }

  final int id;
  private final Repair repair;
  private RepairMember.Surroundings world;
  private Phase phase;
  private Last last = Last.NONE;
  private boolean reopens;
  private int source;

  /** By source, the version of its pending mark about this member. */
  private Map<Integer, Long> versions = Map.of();

  private @Nullable DirtyMark listed;
  private @Nullable DirtyMark sourceDirty;

  // The last answer of the source.
  private ObjectMarks seen = ObjectMarks.NONE;
  private String bytes = "";

  private Regions scope = Regions.NONE;

  /** The length in blocks to which the copy shrinks before its sync. */
  private int blocksMax = Integer.MAX_VALUE;

  /** A heal if there is no seal; it chooses its source later. */
  RepairRun(RepairMember.Surroundings world, int id, Token seal, int source) {
    this.world = world;
    this.id = id;
    this.source = source;
    repair =
        new Repair(
            seal.equals(Token.NONE) ? Repair.Kind.HEAL : Repair.Kind.SETTLE,
            1,
            world.epoch(),
            seal);
    phase = repair.isHeal() ? Phase.LISTS : Phase.ASKS;
  }

  RepairRun copyFor(RepairMember.Surroundings next) throws CloneNotSupportedException {
    RepairRun copy = (RepairRun) clone();
    copy.world = next;
    return copy;
  }

  boolean reads() {
    return phase == Phase.BEGINS || phase == Phase.READS || phase == Phase.WRITES;
  }

  boolean isHeal() {
    return repair.isHeal();
  }

  /** The members with which the next step may be taken. */
  List<Integer> sources() {
    return isHeal() && phase == Phase.ASKS ? world.ids(MemberMode.RW) : List.of(source);
  }

  void advance(int from) {
    source = from;
    Phase now = phase;
    world.tell(() ->
        (isHeal() ? "the heal of " : "the settling of ")
            + own().name()
            + " "
            + now.name().toLowerCase(Locale.ROOT).replace('_', ' ')
            + (now == Phase.ASKS ? " member " + (from + 1) : ""));
    switch (now) {
      case LISTS -> list();
      case ASKS, READS -> ask(now == Phase.READS);
      case BEGINS -> step(Repair.Step.BEGIN, this::begin);
      case WRITES -> step(Repair.Step.WORK, this::write);

      case CLEARS_PENDING -> tryClearPending();
      case FINISHES -> step(Repair.Step.FINISH, this::finish);
      case GIVES_UP -> step(Repair.Step.GIVE_UP, this::giveUp);
    }
  }

  private RepairMember own() {
    return world.member(id);
  }

  private void list() {
    boolean suspect = own().old || !own().marks.isSettled();
    versions = new TreeMap<>();
    for (RepairMember reader : world.readers()) {
      sourceDirty = DirtyMark.newer(sourceDirty, reader.marks.dirty());
      suspect |= sourceDirty != null || (reader.marks.healing() && !reader.marks.isMissing());
      if (reader.marks.hasPendingFor(id)) {
        versions.put(reader.id, reader.pendingFor(id));
      }
    }
    listed = own().marks.dirty();
    if (versions.isEmpty() && (last == Last.DONE || (last == Last.NONE && !suspect))) {
      world.onHealed(own(), reopens);
    } else {
      phase = last == Last.BAD_SOURCES || last == Last.BAD_COPY ? Phase.GIVES_UP : Phase.ASKS;
    }
  }

  private void ask(boolean reads) {
    RepairMember other = world.member(source);
    own().claimed |= isHeal() && !reads;
    if (!world.repair().servesAsSource(other.copy(), true, !other.restarted)) {
      end(Last.FAILED);
    } else if (other.marks.healing() || (reads && other.failsRead())) {
      boolean allBad =
          world.readers().stream().allMatch(each -> each.marks.healing() || each.unreadable);
      end(allBad ? Last.BAD_SOURCES : Last.FAILED);
    } else {
      phase = reads ? Phase.WRITES : Phase.BEGINS;
      boolean unmarked = reads && scope.narrowedTo(other.marks.regions().unsettled()).isEmpty();
      seen = unmarked ? ObjectMarks.NONE : other.marks;
      bytes = reads ? other.bytes : ".".repeat(other.bytes.length());
      sourceDirty = reads ? sourceDirty : DirtyMark.newer(sourceDirty, seen.dirty());
    }
  }

  /** Carries out the verdicts on a step, until it is allowed or refused. */
  private void step(Repair.Step step, Runnable action) {
    Token atSource = step == Repair.Step.BEGIN ? seen.newest() : Token.NONE;
    Verdict verdict = world.repair().onStep(step, repair, own().copy(), atSource);
    if (verdict == Verdict.REWRITE) {
      own().rewrite();
    }
    if (verdict == Verdict.YES) {
      action.run();
    } else if (!verdict.code().isOk()) {
      end(verdict.code() == ErrorCode.IO_ERROR ? Last.BAD_COPY : Last.FAILED);
    } else if (verdict == Verdict.RESET ? own().tryReset(Cause.REPAIR) : own().trySync()) {
      step(step, action);
    } else {
      end(Last.FAILED);
    }
  }

  private TakenRanges taken() {
    return isHeal() ? own().taken() : new TakenRanges();
  }

  private boolean missedNothing() {
    return !own().old && versions.size() < world.readers().size();
  }

  private void begin() {
    RepairMember own = own();
    HealRules rules = HealRules.DEFAULT;
    long size = (long) bytes.length() * RepairMember.BLOCK;
    SourceState state =
        new SourceState(
            true,
            false,
            size,
            seen.newest(),
            seen.pending().keySet(),
            seen.regions().unsettled(),
            seen.regions().missed(),
            0,
            null);
    Regions tail = Regions.of(Math.min(own.size(), size), Math.max(own.size(), size));
    scope =
        own.old && isHeal()
            ? Regions.ALL
            : rules.scope(own.marks.regions(), state, own.isReader()).union(tail);
    Set<Integer> missedBy = world.behind(id);
    missedBy.retainAll(state.missedBy());
    own.store(
        world.repair().onBegin(repair, own.copy(), seen.newest(), sourceDirty, missedBy, scope),
        true);
    own.claimed = false;
    if (!isHeal() || rules.isSuperseded(taken(), seen.newest())) {
      own.received = List.of();
    }
    if (taken().missesCutTo(size) && world.repair().onShortSource(repair) != Verdict.YES) {
      end(Last.FAILED);
      return;
    }
    own.notes = own.notes.withOwner(repair).withCopiedDirty(false);
    long target = rules.targetSize(taken(), own.size(), size);
    if (size < own.size() && world.repair().shrinksLast(repair, /* diskIsFull= */ false)) {
      blocksMax = bytes.length();
    } else if (target < own.size() || world.repair().growsAtOnce(repair, missedNothing())) {
      own.resize((int) (target / RepairMember.BLOCK));
    }
    scope = scope.narrowedTo(Regions.of(0, size));
    phase = scope.isEmpty() ? Phase.WRITES : Phase.READS;
    seen = ObjectMarks.NONE;
    bytes = "";
  }

  private void write() {
    RepairMember own = own();
    long size = (long) bytes.length() * RepairMember.BLOCK;
    boolean cut = scope.next(size) != null && !taken().gaps(size, Long.MAX_VALUE).isEmpty();
    own.store(world.repair().onDirtyBytes(repair, own.copy(), seen.dirty()), true);
    if ((!scope.isEmpty() && own.failsRead())
        || (cut && world.repair().onShortSource(repair) != Verdict.YES)) {
      end(own.unreadable ? Last.BAD_COPY : Last.FAILED);
      return;
    }
    step(Repair.Step.WORK, this::copyAndSync);
  }

  private void maybeCopy(int block) {
    long offset = (long) block * RepairMember.BLOCK;
    if (!own().bytes.regionMatches(block, bytes, block, 1)
        && !taken().gaps(offset, offset + RepairMember.BLOCK).isEmpty()) {
      own().write(block, bytes.charAt(block));
    }
  }

  private void copyAndSync() {
    RepairMember.blocks(scope, bytes).forEach(this::maybeCopy);
    own().resize(Math.min(own().bytes.length(), blocksMax));
    forgetAnswer();
    if (!own().trySync()) {
      end(Last.FAILED);
    } else {
      phase = versions.isEmpty() ? Phase.FINISHES : Phase.CLEARS_PENDING;
    }
  }

  private boolean tryClearPending() {
    for (Map.Entry<Integer, Long> version : versions.entrySet()) {
      RepairMember other = world.member(version.getKey());
      if (!(world.repair().rules().onClearPending(other.marks, id, version.getValue())
          instanceof Decision.Admit admit)) {
        end(Last.FAILED);
        return false;
      }
      other.store(admit.marks(), false);
    }
    versions = Map.of();
    phase = Phase.FINISHES;
    return true;
  }

  private void finish() {
    CopyState next = world.repair().onFinish(repair, own().copy(), listed, sourceDirty != null, id);
    if (world.repair().mayFinish(next) == Verdict.SYNC && !own().trySync()) {
      end(Last.FAILED);
    } else {
      storeWhole(next);
      end(Last.DONE);
    }
  }

  /** For the source of a settling. */
  void keep() {
    step(Repair.Step.KEEP, () -> storeWhole(world.repair().onKeep(own().copy())));
  }

  private void storeWhole(CopyState next) {
    own().store(next, own().marks.isMissing() || own().marks.hasPendingFor(id));
  }

  private void giveUp() {
    Set<Integer> missedBy = new TreeSet<>();
    boolean held = false;
    boolean unsynced = false;
    for (RepairMember reader : world.readers()) {
      missedBy.addAll(reader.marks.pending().keySet());
      if (reader.restarted) {
        end(Last.FAILED);
        return;
      } else if (!reader.marks.isMissing()) {
        held = true;
        unsynced |=
            (reader.lacks() || reader.isStopped() || !reader.trySyncForOthers())
                && sourceDirty != null;
      }
    }
    CopyRepair.Findings found =
        new CopyRepair.Findings(
            held, missedNothing(), last == Last.BAD_COPY, unsynced, sourceDirty, missedBy);
    CopyRepair.GivenUp givenUp =
        world.repair().onGiveUp(repair, own().copy(), found, id, world.behind(id));
    if (givenUp.reopens() && world.isWritable()) {
      end(Last.FAILED);
      return;
    }
    if (givenUp.next().marks().isMissing() && !found.bad()) {
      world.checkDispensable(own());
    }
    reopens |= givenUp.reopens();
    own().store(givenUp.next(), true);
    if (tryClearPending()) {
      end(Last.DONE);
    }
  }

  void abandon() {
    if (!isHeal()) {
      own()
          .store(
              world
                  .repair()
                  .onAbandon(
                      repair, own().copy(), world.epoch() == repair.epoch() || own().isReader()),
              true);
    }
  }

  private void end(Last outcome) {
    last = outcome;
    phase = Phase.LISTS;
    versions = Map.of();
    listed = null;
    sourceDirty = null;
    forgetAnswer();
    if (isHeal()) {
      own().claimed = false;
    } else {
      abandon();
      world.onCopyEnded(own(), repair.seal(), outcome == Last.DONE);
    }
  }

  private void forgetAnswer() {
    source = 0;
    seen = ObjectMarks.NONE;
    bytes = "";
    scope = Regions.NONE;
    blocksMax = Integer.MAX_VALUE;
  }

  /** Leaves out what no later step looks at. */
  void describe(RepairKey key) {
    key.add(repair.seal(), phase, phase == Phase.LISTS || phase == Phase.GIVES_UP ? last : null);
    key.add(
        reopens, listed, sourceDirty, phase == Phase.BEGINS ? seen : seen.dirty(), bytes, scope);
    key.addPending(phase == Phase.BEGINS ? seen : ObjectMarks.NONE);
    boolean hasSource =
        phase == Phase.BEGINS || phase == Phase.READS || (phase == Phase.ASKS && !isHeal());
    key.addMembers(other -> hasSource && other == source);
    key.addMembers(versions::containsKey);
    key.addMembers(
        other -> versions.getOrDefault(other, -1L) == world.member(other).pendingFor(id));
    key.add(repair.equals(own().notes.owner()), blocksMax);
  }
}
