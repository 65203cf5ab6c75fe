package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.heal.SourceState;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.repair.Verdict;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.objects.PartialBlocks;
import io.lockstep.storage.store.RepairState;
import io.lockstep.wire.Convert;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The first local step of a repair. Takes the object for its task, copies the source's token, marks
 * and size, and decides which bytes are compared (I13). Confined to one disk agent once it is
 * submitted.
 */
final class RepairBegin extends RepairOperation {
  private final HealEffect.Begin begin;
  private final SourceState source;

  private final BiConsumer<ErrorCode, Regions> then;
  private final PartialBlocks partialBlocks;
  private Regions scope = Regions.ALL;

  /**
   * @param then gets the bytes that are still to be compared
   */
  RepairBegin(Owner owner, HealEffect.Begin begin, BiConsumer<ErrorCode, Regions> then) {
    super(owner, Repair.Step.BEGIN, begin.inode(), code -> then.accept(code, Regions.ALL));
    this.begin = begin;
    this.source = begin.source();
    this.then = then;
    this.partialBlocks = new PartialBlocks(owner.replica(), this, bytes -> taken().leaves(bytes));
  }

  @Override
  Verdict verdict(DiskAgent agent) {
    return agent.repair().onStep(Repair.Step.BEGIN, owner.repair(), copy(), source.newest());
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
    // A change of the length keeps a part of the last block that both copies have.
    long common = Math.min(object().sizeBytes(), source.sizeBytes());
    boolean resizes =
        object().sizeBytes() != source.sizeBytes() && owner.repair().kind() != Repair.Kind.COPY;
    if (partialBlocks.holds(agent, object(), resizes ? List.of(common) : List.of(), common)) {
      return false;
    }
    if (!object().exists() && source.sizeBytes() > 0) {
      agent.space().checkInodeForRepair(owner.replica().set, agent.nowNs());
    }
    scope = scope(agent);
    Set<Integer> missedBy = behind();
    missedBy.retainAll(source.missedBy());
    ObjectMarks next =
        agent
            .repair()
            .onBegin(owner.repair(), copy(), source.newest(), begin.sourceDirty(), missedBy, scope);
    // A mount may have sent a newer label since the source was asked.
    if (source.label().getLayout().getChanges() >= next.label().getLayout().getChanges()) {
      next = agent.labelled(next, source.label());
    }

    if (!next.equals(object().marks())) {
      agent.putMarks(owner.replica(), object(), next, batch, true);
    }
    return true;
  }

  private Regions scope(DiskAgent agent) throws Outcome {

    object().refresh();
    if (object().isDamaged()) {
      return Regions.ALL;
    }
    boolean inStep = owner.replica().view().isReader();
    // No mark tells of a file that something else has cut off.
    Regions tail =
        Regions.of(
            Math.min(object().sizeBytes(), source.sizeBytes()),
            Math.max(object().sizeBytes(), source.sizeBytes()));
    return agent
        .healRules()
        .scope(object().marks().regions(), source, inStep)
        .union(tail)
        .alignedTo(Limits.BLOCK_BYTES);
  }

  @Override
  public void onCommitted(DiskAgent agent) throws Outcome {
    if (object().failure() != null) {
      throw new Outcome(ErrorCode.IO_ERROR, "object " + object().key() + " has just failed");
    }
    owner.replica().healClaims.end(begin.inode());
    HealRules rules = agent.healRules();
    boolean superseded = rules.isSuperseded(taken(), source.newest());
    if (!owner.repair().isHeal() || superseded) {
      object().repair().clearTaken();
    }
    if (taken().missesCutTo(source.sizeBytes())) {
      check(agent.repair().onShortSource(owner.repair()));
    }
    // The last try has left alone what the former holder wrote.
    long offsetMax = superseded || !rules.keepsPosition() ? 0 : object().sizeBytes();
    long offset = object().repair().resume(basis(), offsetMax - offsetMax % Limits.BLOCK_BYTES);
    Regions rest = scope.narrowedTo(Regions.of(offset, Long.MAX_VALUE));
    if (owner.repair().kind() == Repair.Kind.SETTLE) {
      partialBlocks.maybeMendAsLast(agent, object(), source.sizeBytes());
    }
    partialBlocks.mend(agent, object());
    // A later range of a copy keeps the checksums of the earlier ones.
    object().beginRepair(owner.repair(), begin.continues() ? Regions.NONE : distrusted(rest));
    if (object().sizeBytes() > source.sizeBytes()
        && agent.repair().shrinksLast(owner.repair(), agent.space().isFull(agent.nowNs()))) {
      object().repair().setSizeMax(source.sizeBytes());
    } else {
      resize(rules, agent.repair().growsAtOnce(owner.repair(), begin.missedNothing()));
    }
    then.accept(ErrorCode.OK, rest);
  }

  /**
   * The comparison ends with the source, so it would not restore the checksums of what mounts have
   * written behind that end.
   */
  private Regions distrusted(Regions rest) {
    return taken().isTouched()
        ? rest.narrowedTo(Regions.of(0, Convert.wholeBlocks(source.sizeBytes())))
        : rest;
  }

  private RepairState.@Nullable Basis basis() {
    if (owner.repair().isHeal()) {
      return new RepairState.Basis(false, Math.min(owner.epoch(), owner.replica().unbrokenEpoch()));
    }
    return source.stamp() == 0 ? null : new RepairState.Basis(true, source.stamp());
  }

  private void resize(HealRules rules, boolean growsAtOnce) throws Outcome {
    long sourceSize = source.sizeBytes();
    long target = rules.targetSize(taken(), object().sizeBytes(), sourceSize);
    if (target > object().sizeBytes() && !growsAtOnce) {
      object().repair().setFinalSize(target);
    } else if (target != object().sizeBytes()) {
      object().truncate(target);
    }
    // Bytes beyond the source's end that no client wrote are left over from older contents.
    for (Range stale : rules.writable(taken(), sourceSize, Math.max(sourceSize, target))) {
      object().forgetSums(stale.offset(), stale.end());
      object().zero(stale.offset(), stale.end());
    }
  }
}
