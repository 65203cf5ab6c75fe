package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.heal.SourceState;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.objects.ObjectReset;
import io.lockstep.storage.store.DbBatch;
import io.lockstep.storage.store.RepairState;
import io.lockstep.wire.Convert;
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
  private final boolean mayBeKept;

  private final BiConsumer<ErrorCode, Regions> then;
  private Regions scope = Regions.ALL;

  /**
   * @param mayBeKept whether the copy may have to serve as it is, if the repair is broken off
   * @param then gets the bytes that are still to be compared
   */
  RepairBegin(
      Owner owner, HealEffect.Begin begin, boolean mayBeKept, BiConsumer<ErrorCode, Regions> then) {
    super(owner, begin.inode(), (code, sums, object) -> then.accept(code, Regions.ALL));
    this.begin = begin;
    this.source = begin.source();
    this.mayBeKept = mayBeKept;

    this.then = then;
  }

  /**
   * A heal can reset a stopped object, but not if a client wrote to it at this epoch: the source
   * may not have those bytes yet.
   */
  @Override
  boolean servesStopped(DiskAgent agent) {
    boolean replaceable = !owner.settling() || object().marks().isMissing();
    return replaceable && !taken().isTouched();
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
    if (object().hasAdmitted()) {
      agent.resume(this);
      return false;
    }
    checkSeal(object().marks().newest());
    checkSeal(source.newest());
    checkNotSettling();
    checkClaim(agent);
    if (object().failure() != null && !object().marks().tombstone()) {
      RareBranch.HEAL_RESETS_FAILED_COPY.reach();
      ObjectReset.before(agent, owner.replica(), object(), this);
      return false;
    }
    if (rewritesFirst(agent)) {
      return false;
    }
    if (!object().exists() && !object().marks().tombstone() && source.sizeBytes() > 0) {
      agent.space().inodes().checkRoomForRepair();
    }
    scope = scope(agent);
    Decision decision =
        agent
            .markRules()
            .onRepairBegin(
                object().marks(),
                source.newest(),
                object().repair().uncleared(begin.sourceDirty()),
                outOfStep(source.missedBy()),
                owner.epoch(),
                scope);
    if (decision instanceof Decision.Refuse refuse) {
      throw new Outcome(refuse.code(), "object " + object().key() + " is dead here");
    }
    ObjectMarks next = ((Decision.Admit) decision).marks();
    // A mount may have sent a newer label since the source was asked.
    if (source.label().getLayout().getChanges() >= next.label().getLayout().getChanges()) {
      next = agent.labelled(next, source.label());
    }

    if (!next.equals(object().marks())) {
      agent.putMarks(owner.replica(), object(), next, batch, true);
    }
    return true;
  }

  private void checkClaim(DiskAgent agent) throws Outcome {
    boolean stale = !owner.settling() && !owner.replica().healClaims.holds(begin.inode());
    if (stale && agent.healRules().asksAgainAfterSettling()) {
      RareBranch.HEAL_OVERTAKEN_BY_SETTLING.reach();
      throw new Outcome(ErrorCode.CONFLICT, "the object was settled meanwhile");
    }
  }

  private Regions scope(DiskAgent agent) throws Outcome {

    object().refresh();
    if (!agent.marksRegions() || object().isDamaged()) {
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
    if (owner.settling() || superseded) {
      object().repair().clearTaken();
    }
    if (taken().missesCutTo(source.sizeBytes())) {
      awaitTruncation(agent);
    }
    // The last try has left alone what the former holder wrote.
    long offsetMax = superseded || !rules.keepsPosition() ? 0 : object().sizeBytes();
    long offset = object().repair().resume(basis(), offsetMax - offsetMax % Limits.BLOCK_BYTES);
    Regions rest = scope.narrowedTo(Regions.of(offset, Long.MAX_VALUE));
    if (begin.continues()) {
      object().continueRepair(owner.task());
    } else {
      object().beginRepair(owner.task(), distrusted(rest));
    }
    resize(rules);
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
    if (!owner.settling()) {
      return new RepairState.Basis(false, Math.min(owner.epoch(), owner.replica().unbrokenEpoch()));
    }
    return source.stamp() == 0 ? null : new RepairState.Basis(true, source.stamp());
  }

  private void resize(HealRules rules) throws Outcome {
    long sourceSize = source.sizeBytes();
    long target = rules.targetSize(taken(), object().sizeBytes(), sourceSize);
    if (target > object().sizeBytes() && mayBeKept && rules.growsWithItsBytes()) {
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
