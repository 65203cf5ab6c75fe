package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.heal.TakenRanges;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.ItemOperation;
import io.lockstep.storage.store.BlockHashes;
import io.lockstep.storage.store.DbBatch;
import io.lockstep.storage.store.ObjectKey;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.LongConsumer;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * One local step of healing or settling an object. A task owns the object from its first step on.
 * Settling can take an object from a heal, but a heal cannot take one from settling. Steps of a
 * former owner are refused. Confined to one disk agent once it is submitted.
 */
abstract class RepairOperation extends DiskOperation {
  /** Called when a step has ended. */
  interface Listener {
    void onEnded(ErrorCode code, @Nullable BlockHashes sums, StoredObject object);
  }

  /**
   * The repair that a step belongs to. Immutable.
   *
   * @param epoch at which the repair began; another epoch ends it
   * @param task owner of the object
   * @param seal for settling, the token that the object is sealed with. A newer token means a new
   *     lease holder, whose writes must not be overwritten. Null for a heal
   * @param onFailure gets the cause and the inode of each failed step, on any thread
   * @param onBadCopy gets the inode if the local copy has failed a step, on any thread
   */
  record Owner(
      Replica replica,
      long epoch,
      long task,
      @Nullable Token seal,
      ObjLongConsumer<String> onFailure,
      LongConsumer onBadCopy) {
    boolean settling() {
      return seal != null;
    }
  }

  static final @Nullable BlockHashes NO_SUMS = null;

  final Owner owner;
  private final long inode;
  private final Listener listener;
  private StoredObject object;

  RepairOperation(Owner owner, long inode, Listener listener) {
    this.owner = owner;
    this.inode = inode;
    this.listener = listener;
  }

  @Override
  public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    if (followsEpoch()) {
      owner.replica().checkEpoch(owner.epoch());
    }
    object = agent.table().object(new ObjectKey(owner.replica().set, inode));
    if (object.failure() != null && !servesStopped(agent)) {
      throw new Outcome(ErrorCode.IO_ERROR, "stopped: " + object.failure());
    }
    return onRepair(agent, batch);
  }

  /** Whether this step is refused at another epoch. */
  boolean followsEpoch() {
    return true;
  }

  /** Whether this step also works on a stopped object. */
  boolean servesStopped(DiskAgent agent) {
    return false;
  }

  abstract boolean onRepair(DiskAgent agent, DbBatch batch) throws IOException, Outcome;

  @Override
  public final void onFailed(ErrorCode code, String message) {
    owner.onFailure().accept(message, inode);
    if (code == ErrorCode.IO_ERROR || code == ErrorCode.CORRUPT) {
      owner.onBadCopy().accept(inode);
    }
    listener.onEnded(code, NO_SUMS, object);
  }

  final StoredObject object() {
    return object;
  }

  final void done(@Nullable BlockHashes sums) {
    listener.onEnded(ErrorCode.OK, sums, object);
  }

  final void checkOwner() throws Outcome {
    if (object.repairTask() != owner.task()) {
      throw new Outcome(ErrorCode.CONFLICT, "another repair owns object " + object.key());
    }
    checkSeal(object.marks().newest());
  }

  /** A heal cannot take an object from settling, whose tasks are negative. */
  final void checkNotSettling() throws Outcome {
    if (!owner.settling() && object.repairTask() < 0) {
      throw new Outcome(ErrorCode.CONFLICT, "the object is being settled");
    }
  }

  /** Fails if another session was granted the object after it was sealed: settling then ends. */
  final void checkSeal(Token newest) throws Outcome {
    if (isOvertaken(newest)) {
      throw new Outcome(
          ErrorCode.STALE_TOKEN,
          "object " + object.key() + " has a holder newer than the seal " + owner.seal());
    }
  }

  final boolean isOvertaken(Token newest) {
    return owner.seal() != null && owner.seal().isOlderThan(newest);
  }

  /** The ranges that clients changed during a heal, even if its epoch ends within this step. */
  final TakenRanges taken() {
    return owner.settling() ? new TakenRanges() : object.repair().taken(owner.epoch());
  }

  /**
   * Other members that are out of step and that the source has a pending mark about. This copy
   * needs the same marks: it may become the only one that they can heal from.
   */
  final Set<Integer> outOfStep(Set<Integer> missedBy) {
    Replica.View view = owner.replica().view();
    Set<Integer> missing = new TreeSet<>();
    for (Member member : view.config().members()) {
      boolean other = member.id() != view.member() && member.mode() != MemberMode.RW;
      if (other && missedBy.contains(member.id())) {
        missing.add(member.id());
      }
    }
    return missing;
  }

  /** Gives this copy a dirty mark of its source. Returns false if that changes nothing. */
  final boolean tryTakeOver(@Nullable DirtyMark ofSource, DiskAgent agent, DbBatch batch) {
    DirtyMark dirty = object.repair().uncleared(ofSource);
    if (dirty == null || object.marks().tombstone()) {
      return false;
    }
    object.repair().noteCopiedDirty();
    ObjectMarks next = agent.markRules().onCopyOfDirty(object.marks(), dirty);
    boolean changes = !next.equals(object.marks());
    if (changes) {
      agent.putMarks(owner.replica(), object, next, batch, true);
    }
    return changes;
  }

  /** Returns true if this step must wait, because a part of a lost copy is written again first. */
  final boolean rewritesFirst(DiskAgent agent) throws Outcome {
    if (!object.isLost() || object.marks().tombstone() || !agent.healRules().rewritesLostCopy()) {
      return false;
    }
    object.rewriteSome();
    agent.sync(object, (code, message) -> onSynced(agent, code, message));
    return true;
  }

  /**
   * The copy equals its source before this offset, but for a hole at its end, which it gets now.
   */
  final void advanceTo(long offset) throws Outcome {
    growTo(offset);
    object.repair().advanceTo(offset);
  }

  final void growTo(long offset) throws Outcome {
    long size = Math.min(offset, object.repair().finalSize());
    if (size > object.sizeBytes()) {
      object.truncate(size);
    }
  }

  /** Submits this step again after the sync that it waited for. */
  final void onSynced(DiskAgent agent, ErrorCode code, String message) {
    if (code.isOk()) {
      agent.resume(this);
    } else {
      onFailed(code, message);
    }
  }

  final void sync(DiskAgent agent) {
    agent.sync(
        object,
        (code, message) -> {
          if (code.isOk()) {
            done(NO_SUMS);
          } else {
            onFailed(code, message);
          }
        });
  }

  /** Returns the checksums of a range of the local file. */
  static DiskOperation hash(Owner owner, long inode, long offset, int blocks, Listener listener) {
    return new RepairOperation(owner, inode, listener) {
      @Override
      boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
        checkOwner();
        advanceTo(offset);
        done(object().audit().learnHashes(offset, blocks, object().repair().finalSize()));
        return false;
      }
    };
  }

  /** Takes the source's mark of compared blocks: an unfinished change may be why they are equal. */
  static DiskOperation takeOver(
      Owner owner, long inode, DirtyMark dirtyAtSource, Listener listener) {
    return new RepairOperation(owner, inode, listener) {
      @Override
      boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
        checkOwner();
        if (tryTakeOver(dirtyAtSource, agent, batch)) {
          agent.resume(this);
        } else {
          done(NO_SUMS);
        }
        return false;
      }
    };
  }

  /** Writes the source's bytes, except where clients wrote. Releases {@code bytes}. */
  static DiskOperation write(
      Owner owner,
      long inode,
      Range asked,
      Payload bytes,
      @Nullable DirtyMark dirtyAtSource,
      Listener listener) {
    Listener releasing =
        (code, sums, object) -> {
          bytes.release();
          listener.onEnded(code, sums, object);
        };
    return new RepairOperation(owner, inode, releasing) {
      @Override
      boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
        checkOwner();
        long offset = asked.offset();
        if (bytes.sizeBytes() < asked.length()
            && !taken().gaps(offset + bytes.sizeBytes(), Long.MAX_VALUE).isEmpty()) {
          awaitTruncation(agent);
        }
        if (tryTakeOver(dirtyAtSource, agent, batch)) {
          // Mark before data (I5).
          agent.resume(this);
          return false;
        }
        // A copy for a snapshot is settling, too, but of an object that no mount has written.
        boolean urgent = owner.settling() && object().marks().dirty() != null;
        boolean fits =
            urgent
                ? agent.space().tryTakeUrgently(bytes.sizeBytes(), agent.nowNs())
                : agent.space().tryTake(bytes.sizeBytes(), agent.nowNs());
        if (!fits
            && !object()
                .reservation()
                .holds(List.of(new Range(offset, offset + bytes.sizeBytes())))) {
          throw new Outcome(ErrorCode.NO_SPACE, "the disk of this member is full");
        }
        long end = offset + bytes.sizeBytes();

        for (Range range : agent.healRules().writable(taken(), offset, end)) {
          object().write(range.offset(), slice(bytes, range.offset() - offset, range.length()));
          owner.replica().healedBytes.add(range.length());
          agent.counters().healedBytes.add(range.length());
        }
        done(NO_SUMS);
        return false;
      }
    };
  }

  /**
   * Fails this try of a heal, whose source alone is truncated. That truncation may never arrive
   * here, and this copy would keep its length, with wrong bytes.
   */
  final void awaitTruncation(DiskAgent agent) throws Outcome {
    if (!owner.settling() && agent.healRules().awaitsTruncation()) {
      throw new Outcome(ErrorCode.CONFLICT, "the object is being truncated");
    }
  }

  private static ByteBuffer[] slice(Payload bytes, long skip, long length) {
    long at = skip;
    long rest = length;
    ByteBuffer[] all = bytes.buffers();
    for (int i = 0; i < all.length; i++) {
      int size = all[i].remaining();
      int from = (int) Math.min(at, size);
      int count = (int) Math.min(rest, size - from);
      all[i] = all[i].duplicate();
      all[i].limit(all[i].position() + from + count).position(all[i].position() + from);
      at -= from;
      rest -= count;
    }
    return all;
  }

  /**
   * Ends a repair after which the object equals the source. Also removes the dirty mark that the
   * heal found at its begin, or that of a lease that has ended, unless the heal has left a write of
   * a client alone.
   *
   * @param copy whether the source is another object
   */
  static DiskOperation finish(
      Owner owner,
      long inode,
      @Nullable DirtyMark ownDirty,
      boolean keepsDirty,
      boolean copy,
      Listener listener) {
    return new RepairOperation(owner, inode, listener) {
      @Override
      boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
        checkOwner();
        ObjectMarks marks = object().marks();
        Decision.Admit admit =
            (Decision.Admit)
                agent.markRules().onRepairEnd(marks, clearable(marks, agent.healRules()));
        boolean settled = admit.marks().isSettled();
        if (settled && object().hasAdmitted()) {
          agent.resume(this);
          return false;
        }
        if (settled && object().isUnsynced()) {
          agent.sync(object(), (code, message) -> onSynced(agent, code, message));
          return false;
        }
        ObjectMarks next = admit.marks();

        if (copy || !owner.settling()) {
          next = agent.markRules().onHealed(next, owner.replica().view().member());
          object().repair().forgetResidue();
        }
        if (!next.equals(marks)) {
          ItemOperation.settle(agent, owner.replica(), object(), next, batch);
        }
        object().repair().end();
        return true;
      }

      private @Nullable DirtyMark clearable(ObjectMarks marks, HealRules rules) {
        DirtyMark dirty = marks.dirty();
        if (owner.settling() || dirty == null) {
          return null;
        }
        boolean written = taken().isTouched() && rules.keepsMarkOfOwnWrites();
        // If this cycle or a later one was cleared already, no other clear will remove the mark.
        if ((keepsDirty || written || object().repair().hasCopiedDirty())
            && object().repair().uncleared(dirty) != null) {
          return null;
        }
        if (object().repair().hasResidue() && object().repair().uncleared(dirty) == null) {
          // The clear of the mount has waited for this heal.
          return dirty;
        }
        boolean ended = dirty.token().isOlderThan(marks.newest());
        return ended || (dirty.equals(ownDirty) && !taken().isTouched()) ? dirty : null;
      }

      @Override
      public void onCommitted(DiskAgent agent) {
        done(NO_SUMS);
      }
    };
  }

  /**
   * Declares a half repaired object whole. It is a mix of copies that each had all fsynced bytes,
   * and no better copy is left.
   */
  static DiskOperation keep(Owner owner, long inode, Listener listener) {
    return new RepairOperation(owner, inode, listener) {

      @Override
      boolean onRepair(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        checkSeal(object().marks().newest());
        if (object().hasAdmitted()) {
          agent.resume(this);
          return false;
        }
        // Only a reopening tells the mounts that their unsynced writes may be lost (P3).
        if (object().marks().copy().isUntrusted()
            && object().repair().hasFailedSince(owner.replica().view().config().reopenedEpoch())
            && agent.healRules().doubtsLostCopy()) {
          throw new Outcome(
              ErrorCode.IO_ERROR,
              "the last copy has failed a write or sync: check the disk, and restart its daemon");
        }
        if (rewritesFirst(agent)) {
          return false;
        }
        if (object().isUnsynced()) {
          agent.sync(object(), (code, message) -> onSynced(agent, code, message));
          return false;
        }
        Decision.Admit whole =
            (Decision.Admit) agent.markRules().onRepairEnd(object().marks(), /* ownDirty= */ null);
        if (whole.persist()) {
          if (agent.healRules().restoresSumsOfSource()) {
            // The repair that was broken off has voided them.
            object().audit().learnSome(object().marks().regions().unsettled());
          }
          ItemOperation.settle(agent, owner.replica(), object(), whole.marks(), batch);
        }
        object().repair().end();
        return true;
      }

      @Override
      public void onCommitted(DiskAgent agent) {
        done(NO_SUMS);
      }
    };
  }

  /**
   * Gives up a failed repair. The object stays marked, so that another repair can take it. But if a
   * new lease holder has begun to write, the copies were equal, or the lease would not have been
   * granted. The object is then whole, and only the holder's own dirty mark stays.
   */
  static DiskOperation abandon(Owner owner, long inode, Listener listener) {
    return new RepairOperation(owner, inode, listener) {
      /** Most repairs fail because their epoch ended. The next one must find the object free. */
      @Override
      boolean followsEpoch() {
        return false;
      }

      @Override
      boolean servesStopped(DiskAgent agent) {
        return true;
      }

      @Override
      boolean onRepair(DiskAgent agent, DbBatch batch) {
        ObjectMarks marks = object().marks();
        if (object().repairTask() == owner.task()) {
          object().repair().end();
          Decision.Admit whole =
              (Decision.Admit) agent.markRules().onRepairEnd(marks, /* ownDirty= */ null);
          boolean usable =
              hasTakenPart() && object().failure() == null && !marks.copy().isUntrusted();
          boolean begun = marks.dirty() != null && isOvertaken(marks.dirty().token());
          if (usable && begun && whole.persist()) {
            agent.putMarks(owner.replica(), object(), whole.marks(), batch, true);
            return true;
          }
        }
        done(NO_SUMS);
        return false;
      }

      /**
       * Whether this member has received what the new holder wrote. A member that was out of step
       * meanwhile is healed by another task before it becomes RW.
       */
      private boolean hasTakenPart() {
        Replica.View view = owner.replica().view();
        return view.epoch() == owner.epoch() || view.mode() == MemberMode.RW;
      }

      @Override
      public void onCommitted(DiskAgent agent) {
        done(NO_SUMS);
      }
    };
  }

  /** Deletes an object that is deleted at the source. */
  static DiskOperation delete(Owner owner, long inode, Token token, Listener listener) {
    return new RepairOperation(owner, inode, listener) {
      @Override
      boolean servesStopped(DiskAgent agent) {
        return true;
      }

      @Override
      boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
        if (object().hasAdmitted()) {
          agent.resume(this);
          return false;
        }
        Decision.Admit admit = (Decision.Admit) agent.markRules().onDelete(object().marks(), token);
        if (admit.persist()) {
          object().clearSums(batch);
          agent.putMarks(owner.replica(), object(), admit.marks(), batch, true);
        }
        return true;
      }

      @Override
      public void onCommitted(DiskAgent agent) throws Outcome {
        object().deleteFile();
        object().repair().end();
        done(NO_SUMS);
      }
    };
  }
}
