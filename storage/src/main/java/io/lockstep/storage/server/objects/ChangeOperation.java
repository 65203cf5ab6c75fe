package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Room;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.storage.heal.TakenRanges;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.marks.WriteContext;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.storage.store.InlineObjects;
import io.lockstep.storage.store.ReservedSpace;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A client's change of one object. Checks the epoch, the member's mode and the token, updates the
 * marks, then changes the bytes. Subclasses define the change. Confined to one disk agent once it
 * is submitted.
 */
abstract class ChangeOperation extends RequestOperation {

  private final ObjectContext context;
  private final PartialBlocks partialBlocks;
  private StoredObject object;
  private Replica.View view;
  private boolean synced;
  private boolean awaitsBlock;
  private boolean nearlyFull;
  private InlineObjects.@Nullable Birth birth;

  ChangeOperation(Call call, ObjectContext context) {
    super(call);
    this.context = context;
    this.partialBlocks = new PartialBlocks(call.replica(), this, this::othersHaveAllOf);
  }

  /** Whether the change touches bytes, not only marks. */
  abstract boolean touchesData();

  /** The bytes that may change (I13). The zeros by which the object grows do not count. */
  abstract Regions changedBytes(StoredObject target);

  /** The offsets at which bytes that stay meet changed ones, or the zeros of a growth. */
  List<Long> cuts(long size) {
    return List.of();
  }

  /** How much of an object of this size the change does not cut off. */
  long keptSize(long size) {
    return size;
  }

  /** The {@link #cuts} of a change that fills this range. */
  static List<Long> cutsOf(Range range, long size) {
    long first = Math.min(range.offset(), size);
    return range.end() < size ? List.of(first, range.end()) : List.of(first);
  }

  /** How many more bytes the change may need on the disk; never negative. */
  abstract long bytesNeeded(StoredObject target);

  /** The same with the changes that must follow it. */
  long bytesWanted(StoredObject target) {
    return bytesNeeded(target);
  }

  /** False if the disk has no room for the change. */
  boolean tryTakeSpace(DiskAgent agent, StoredObject target) throws Outcome {
    long needed = bytesNeeded(target);
    if (needed == 0) {
      return true;
    }
    agent.space().checkMountsAreWarned(bytesWanted(target), agent.nowNs());
    return agent.space().tryTake(needed, agent.nowNs());
  }

  /** Refuses arguments that are invalid for any object. */
  abstract void checkArguments() throws Outcome;

  /** Changes the bytes, and records the changed ranges with {@link #take}. */
  abstract void apply(StoredObject target) throws Outcome;

  /** Whether the object's earlier changes should be durable before this one begins. */
  boolean wantsSyncFirst(StoredObject target) throws IOException {
    return false;
  }

  /**
   * The answer, with the blocks that are occupied before the change. A write waits for no slow
   * count.
   */
  Reply count(StoredObject target) {
    return counted(target, context, /* quickly= */ call.payload().sizeBytes() > 0);
  }

  /** Whether the change writes its payload in one piece at offset 0. */
  boolean writesFromStart() {
    return false;
  }

  /** How durable the change must be before it is answered. */
  Durability durability() {
    return Durability.RECEIVED;
  }

  @Override
  public final boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    ObjectKey key = new ObjectKey(replica().set, context.getInode());
    if (!agent.changeOrder().isTurnOf(key, this)) {
      return false;
    }
    awaitsBlock = false;
    try {
      return decide(agent, batch);
    } finally {
      if (awaitsBlock) {
        agent.changeOrder().keepTurn(key, this);
      } else {
        agent.changeOrder().endTurn(key);
      }
    }
  }

  /** False if this copy may have a write in these bytes that is still on its way to the others. */
  private boolean othersHaveAllOf(Range bytes) {
    return view.mode() == MemberMode.WO
        ? object.repair().taken(view.epoch()).leaves(bytes)
        : Regions.of(List.of(bytes)).narrowedTo(object.marks().regions().unsettled()).isEmpty();
  }

  private boolean decide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    checkDeadline(agent);
    view = replica().checkWriter(context.getEpoch());
    checkArguments();
    Token token = Convert.token(context.getToken());
    if (token.equals(Token.NONE)) {
      throw new Outcome(ErrorCode.BAD_REQUEST, "a change needs the token of its lease");
    }
    SizeRules sizes = agent.markRules().sizes();
    if (sizes.isFenced(context.getTerm(), replica().sweptTerm.get())) {
      throw new Outcome(ErrorCode.BUSY, "the lockd of term " + context.getTerm() + " has ended");
    }
    object = object(agent, context.getInode());
    if (!touchesData() && replica().misses(object)) {
      // An absent member has missed no write that this one does not know of (I14).
      reply(Replies.OK);
      return false;
    }
    if (ObjectReset.holds(agent, replica(), object, this)) {
      return false;
    }
    boolean fixesSize = isFirstOfToken() && sizes.syncsBeforeFirstChange(object.isSizeUnsynced());
    if (!synced && (fixesSize || wantsSyncFirst(object))) {
      synced = true;
      agent.syncs().sync(object, (_, _) -> agent.resume(this));
      return false;
    }
    // A healing copy may have any length.
    long keptSize = view.mode() == MemberMode.RW ? keptSize(object.sizeBytes()) : 0;
    Regions changed = changedBytes(object);
    awaitsBlock =
        partialBlocks.holds(agent, object, cuts(object.sizeBytes()), keptSize)
            || (call.payload().sizeBytes() > 0
                && partialBlocks.holdsForLastBlock(agent, object, changed));
    if (awaitsBlock) {
      return false;
    }
    Decision decision =
        agent
            .markRules()
            .onWrite(
                object.marks(),
                new WriteContext(
                    token, context.getCycle(), 0, view.epoch(), context.getAbsentList()),
                touchesData(),
                partialBlocks.addTo(changed),
                object.sizeBytes());
    if (decision instanceof Decision.Refuse refuse) {
      onRefused(agent, token, refuse.code());
    }
    checkObject(agent);
    checkRoom(agent);
    Decision.Admit admit = (Decision.Admit) decision;
    ObjectMarks next = agent.labelled(admit.marks(), context.getLabel());
    if (writesFromStart() && durability() != Durability.RECEIVED && view.mode() == MemberMode.RW) {
      birth = agent.inline().tryBegin(object, call.payload(), batch);
    }
    if (admit.persist() || !next.label().equals(object.marks().label())) {
      agent.putMarks(replica(), object, next, batch, true);
    } else {
      object.setMarks(admit.marks());
    }
    if (durability() != Durability.RECEIVED) {
      MissedSyncs.tryMark(agent, replica(), view, object, batch);
    }
    object.repair().noteChange(view.epoch());
    object.admit();
    return true;
  }

  private void checkRoom(DiskAgent agent) throws Outcome {
    if (object.marks().dirty() == null
        && !agent.dirtyObjects().tryAdd(object, call.party(), agent.nowNs())) {
      agent.counters().busy.increment();
      throw new Outcome(ErrorCode.BUSY, "too many files of this client await their post-ops");
    }
  }

  private void onRefused(DiskAgent agent, Token token, ErrorCode code) throws Outcome {
    if (code == ErrorCode.STALE_TOKEN) {
      agent.counters().staleTokens.increment();
    }
    throw new Outcome(
        code,
        "object "
            + object.key()
            + " knows token "
            + object.marks().newest()
            + ", this change has "
            + token);
  }

  private void checkObject(DiskAgent agent) throws Outcome {

    if (object.failure() != null) {
      throw new Outcome(
          ErrorCode.IO_ERROR, "object " + object.key() + " stopped: " + object.failure());
    }
    if (touchesData() && agent.healRules().refusesChangesOfMissing()) {
      replica().checkWhole(object);
    }
    if (object.isDamaged()) {
      throw new Outcome(ErrorCode.CORRUPT, "object " + object.key() + " is damaged");
    }
    checkSize(agent.markRules().sizes());
    partialBlocks.checkReadable(object);
    if (touchesData() && !object.isUnsynced() && agent.table().openFiles().isFull()) {
      throw new Outcome(ErrorCode.BUSY, "too many files of this member wait for a sync");
    }
    checkInode(agent);
    if (!tryTakeSpace(agent, object)) {
      throw refusal(agent, DiskSpace.full());
    }
    nearlyFull = touchesData() && agent.space().isNearlyFull(agent.nowNs());
    if (view.mode() == MemberMode.WO && agent.table().hasTooMuchTaken()) {
      throw new Outcome(
          ErrorCode.IO_ERROR, "too much was written while this member heals: it begins anew");
    }
  }

  /**
   * An append at a wrong size would overwrite bytes, or leave a gap. A WO copy may have any length.
   */
  private void checkSize(SizeRules rules) throws Outcome {
    long length = object.sizeBytes();
    if (isFirstOfToken()
        && view.mode() == MemberMode.RW
        && !rules.takesFirstChange(length, context.getSize())) {
      throw new Outcome(
          ErrorCode.WRONG_SIZE,
          "object "
              + object.key()
              + " has "
              + length
              + " bytes, this change expects "
              + context.getSize());
    }
  }

  /** Only for a sender that tells its size. */
  private boolean isFirstOfToken() {
    return context.hasSize()
        && object.marks().newest().isOlderThan(Convert.token(context.getToken()));
  }

  private void checkInode(DiskAgent agent) throws Outcome {
    try {
      if (needsInode()) {
        agent.space().inodes().checkRoom(1);
      }
    } catch (Outcome full) {
      throw refusal(agent, full);
    }
  }

  private boolean needsInode() {
    return touchesData() && !object.exists();
  }

  private Outcome refusal(DiskAgent agent, Outcome full) {
    Room wanted = new Room(bytesWanted(object), needsInode() ? 1 : 0);
    return agent.space().refusal(replica().set, wanted, full, agent.nowNs());
  }

  @Override
  public final void onCommitted(DiskAgent agent) throws Outcome {
    object.onExecuted();
    if (birth == null) {
      // Earlier changes of this batch may have used up the inodes.
      checkInode(agent);
    }
    take(taken -> {
      if (context.hasSize()) {
        taken.startsFrom(context.getSize());
      }
    });
    Reply done =
        view.mode() == MemberMode.RW
            ? count(object).toBuilder().setNearlyFull(nearlyFull).build()
            : Replies.OK;
    if (birth == null) {
      partialBlocks.mend(agent, object);
      apply(object);
    } else {
      agent.inline().onCommitted(birth);
      agent.counters().onWrite(object.sizeBytes());
    }
    if (durability() == Durability.RECEIVED) {
      reply(done);
      agent.syncs().maybeWriteOut(object);
      return;
    }
    agent
        .syncs()
        .sync(
            object,
            durability() == Durability.DATA_AND_TIMES,
            (code, message) -> {
              if (code.isOk()) {
                reply(done);
              } else {
                onFailed(code, message);
              }
            });
  }

  /** P10: records what a client changed on a WO member, so that heal does not overwrite it. */
  final void take(Consumer<TakenRanges> change) {
    if (view.mode() == MemberMode.WO) {
      object.repair().take(view.epoch(), Convert.token(context.getToken()), change);
    }
  }

  /** The object's reservation, of which these blocks are about to change. */
  final ReservedSpace reservation(Range changed) {
    if (view.mode() == MemberMode.WO) {
      object.reservation().onChangedDuringHeal(view.epoch(), changed);
    }
    return object.reservation();
  }

  static void checkRange(long offset, long length) throws Outcome {
    if (offset < 0 || length < 0) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST, "range at offset " + offset + " of " + length + " bytes");
    }
    if (offset > Limits.FILE_BYTES_MAX || length > Limits.FILE_BYTES_MAX - offset) {
      throw new Outcome(ErrorCode.FILE_TOO_BIG, "beyond " + Limits.FILE_BYTES_MAX + " bytes");
    }
  }
}
