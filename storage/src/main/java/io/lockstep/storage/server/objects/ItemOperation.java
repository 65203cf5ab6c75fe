package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.CopyState;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.ObjectSyncs;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.disk.SyncGroup;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.storage.store.UnverifiedBlocks;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClearDirty;
import io.lockstep.wire.message.SyncObjects;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * The operation on one object of a request that names many: sync, clear dirty, clear pending,
 * delete, forget. Confined to one disk agent once it is submitted.
 */
public abstract class ItemOperation extends DiskOperation {
  final Replica replica;
  final long inode;
  private final BatchReply gather;

  private ItemOperation(Replica replica, long inode, BatchReply gather) {
    this.replica = replica;
    this.inode = inode;
    this.gather = gather;
  }

  final StoredObject object(DiskAgent agent) throws IOException, Outcome {
    return agent.table().object(new ObjectKey(replica.set, inode));
  }

  final void done() {
    gather.onOutcome(inode, ErrorCode.OK, "");
  }

  @Override
  public final void onFailed(ErrorCode code, String message) {
    gather.onOutcome(inode, code, message);
  }

  /** Submits this operation again after the sync that it waited for. */
  final void onSynced(DiskAgent agent, ErrorCode code, String message) {
    if (code.isOk()) {
      agent.resume(this);
    } else {
      onFailed(code, message);
    }
  }

  final void checkUsable(StoredObject object) throws Outcome {
    if (object.failure() != null) {
      throw new Outcome(ErrorCode.IO_ERROR, "stopped: " + object.failure());
    }
  }

  /** Makes durable everything that was written and answered before. */
  public static DiskOperation sync(
      Replica replica, SyncObjects request, long inode, BatchReply gather) {
    return new ItemOperation(replica, inode, gather) {
      @Override
      public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        Replica.View view = replica.checkWriter(request.getEpoch());
        StoredObject object = object(agent);
        if (ObjectReset.holds(agent, replica, object, this)) {
          return false;
        }

        // Only post-ops ask for the allocated bytes. They would fail for all their files, for ever.
        boolean awaited =
            request.getAwaited() || (object.marks().dirty() != null && !request.getAllocated());
        boolean skips =
            replica.misses(object) || (replica.lacks(object) && object.failure() == null);
        if (skips && !awaited) {
          if (agent.healRules().tellsOfSkippedSyncs()) {
            gather.noteSkipped(inode);
          }
          done();
          return false;
        }
        checkUsable(object);
        replica.checkWhole(object);
        if (MissedSyncs.tryMark(agent, replica, view, object, batch)) {
          agent.resume(this);
          return false;
        }
        ObjectSyncs.Listener listener =
            (code, message) -> {
              if (code.isOk()) {
                if (request.getAllocated()
                    && (!agent.space().seeksSlowly() || object.reservation().isGuessedByMount())) {
                  gather.noteAllocated(inode, object.occupied().total());
                }
                done();
              } else {
                onFailed(code, message);
              }
            };
        if (request.getInodesCount() >= SyncGroup.TOGETHER_MIN && !request.getTimes()) {
          agent.syncs().syncAmongMany(object, listener);
        } else {
          agent.syncs().sync(object, request.getTimes(), listener);
        }
        return false;
      }
    };
  }

  /** Removes this dirty mark, once the data is durable and all absent have pending marks. */
  public static DiskOperation clearDirty(
      Replica replica,
      ClearDirty request,
      ClearDirty.Item item,
      boolean byMount,
      BatchReply gather) {
    Token token = Convert.token(item.getToken());
    long cycle = item.getCycle();
    return new ItemOperation(replica, item.getInode(), gather) {
      @Override
      public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        Replica.View view = replica.checkEpoch(request.getEpoch());
        Set<Integer> missed = new LinkedHashSet<>(request.getAbsentList());
        missed.addAll(view.config().absent());
        StoredObject object = object(agent);
        if (ObjectReset.holds(agent, replica, object, this)) {
          return false;
        }
        Decision decision = agent.markRules().onClearDirty(object.marks(), token, cycle, missed);
        if (decision instanceof Decision.Refuse refuse) {
          throw new Outcome(
              refuse.code(), "a pending mark for one of " + missed + " does not stand");
        }
        object.repair().noteCleared(token, cycle);
        Decision.Admit admit = (Decision.Admit) decision;
        CopyState copy = replica.copy(object, view.epoch());
        if (!admit.persist()
            || !agent.repair().obeysClear(copy, view.config().open(), view.isReader(), byMount)) {
          return true;
        }
        checkUsable(object);
        if (admit.marks().dirty() != null) {
          // Only the regions of an earlier cycle go. The sender has had their bytes synced.
          object.storeSums();
          agent.putMarks(replica, object, admit.marks(), batch, false);
          return true;
        }
        if (object.hasAdmitted()) {
          agent.resume(this);
          return false;
        }
        if (object.isUnsynced()) {
          agent.syncs().sync(object, (code, message) -> onSynced(agent, code, message));
          return false;
        }
        boolean recovered = !byMount || object.repair().hasResidue();
        if (recovered && admit.marks().isSettled() && agent.healRules().restoresSumsOfSource()) {
          // No other member may have asked this one for its hashes.
          object.audit().learnSome(object.marks().regions().unsettled());
        }
        settle(agent, replica, object, admit.marks(), batch);
        return true;
      }

      @Override
      public void onCommitted(DiskAgent agent) {
        done();
      }
    };
  }

  /**
   * Stores marks from which a dirty or repair mark was removed. If the object is settled now, also
   * stores its size and checksums. A crash may lose this: the old mark comes back and does no harm.
   */
  public static void settle(
      DiskAgent agent, Replica replica, StoredObject object, ObjectMarks marks, DbBatch batch) {
    ObjectMarks next = marks;
    if (marks.isSettled()) {
      next = marks.withPresent(object.exists()).withSize(object.sizeBytes());
      object.flushSums(batch);
      object.repair().forgetResidue();
      new UnverifiedBlocks(object).resolve(Range.ALL);
      if (!replica.healClaims.holds(object.key().inode())) {
        // The sources have all these writes, so a heal that asks them later cannot undo one (P10).
        object.repair().clearTaken();
      }
    }
    // From now on this may be the last good copy, which a power cut must not discredit again.
    boolean restored = !mayBeKept(replica, object.marks()) && !next.healing();
    agent.putMarks(replica, object, next, batch, restored && agent.healRules().syncsEndOfFetch());
  }

  private static boolean mayBeKept(Replica replica, ObjectMarks marks) {
    return !marks.isMissing() && !marks.hasPendingFor(replica.view().member());
  }

  /** Removes this version of the pending mark about a member that has healed the object. */
  public static DiskOperation clearPending(
      Replica replica, long epoch, long inode, int member, long version, BatchReply gather) {
    return new ItemOperation(replica, inode, gather) {
      @Override
      public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        replica.checkEpoch(epoch);
        StoredObject object = object(agent);
        Decision decision = agent.markRules().onClearPending(object.marks(), member, version);
        if (decision instanceof Decision.Refuse refuse) {
          throw new Outcome(refuse.code(), "the mark was renewed");
        }
        Decision.Admit admit = (Decision.Admit) decision;
        if (admit.persist()) {
          agent.putMarks(replica, object, admit.marks(), batch, false);
        }
        return true;
      }

      @Override
      public void onCommitted(DiskAgent agent) {
        done();
      }
    };
  }

  /** Stores a tombstone, then deletes the file. */
  public static DiskOperation delete(
      Replica replica, long epoch, long inode, Token token, BatchReply gather) {
    return new ItemOperation(replica, inode, gather) {
      @Override
      public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        replica.checkEpoch(epoch);
        StoredObject object = object(agent);
        if (object.hasAdmitted()) {
          agent.resume(this);
          return false;
        }
        Decision.Admit admit = (Decision.Admit) agent.markRules().onDelete(object.marks(), token);
        replica.healClaims.end(inode);
        if (admit.persist()) {
          object.clearSums(batch);
          agent.putMarks(replica, object, admit.marks(), batch, true);
        }
        return true;
      }

      @Override
      public void onCommitted(DiskAgent agent) throws IOException, Outcome {
        object(agent).deleteFile();
        done();
      }
    };
  }

  /**
   * Removes the tombstone after every member has confirmed the deletion. The deletion of the file
   * is made durable first. Otherwise the file could come back after a power failure, without a
   * record.
   */
  public static DiskOperation forget(Replica replica, long inode, BatchReply gather) {
    return new ItemOperation(replica, inode, gather) {
      @Override
      public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        StoredObject object = object(agent);
        if (object.marks().tombstone() && !object.hasAdmitted()) {
          if (object.exists()) {
            object.deleteFile();
          }
          if (object.isUnsynced()) {
            agent.syncs().syncAmongMany(object, (code, message) -> onSynced(agent, code, message));
            return false;
          }
          batch.removeMarks(object.key());
          agent.table().forget(object.key());
        }
        return true;
      }

      @Override
      public void onCommitted(DiskAgent agent) {
        done();
      }
    };
  }
}
