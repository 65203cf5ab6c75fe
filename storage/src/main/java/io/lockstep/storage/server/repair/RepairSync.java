package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Room;
import io.lockstep.storage.heal.RepairBatch;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.ReservedSpace;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The step of a repair after the bytes are copied: reserves what fallocate(2) has reserved at the
 * source, and makes the copy durable.
 *
 * <p>A heal without room for that fails, as it does without room for bytes. So a move never trades
 * a replica with the space for one without it. Settling goes on, or the file could not be deleted.
 *
 * <p>Confined to one disk agent once it is submitted.
 */
final class RepairSync extends RepairOperation {
  private static final Logger LOG = LoggerFactory.getLogger(RepairSync.class);

  /**
   * @param onDisk whether the source has the blocks; after a snapshot it has not
   */
  record Reserved(Regions regions, boolean onDisk) {
    static final Reserved NONE = new Reserved(Regions.NONE, false);
  }

  private final Reserved reserved;

  /** The reserved blocks before this offset are preallocated. */
  private long offset;

  RepairSync(Owner owner, long inode, Reserved reserved, Consumer<ErrorCode> then) {
    super(owner, Repair.Step.WORK, inode, then);
    this.reserved = reserved;
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
    growTo(Long.MAX_VALUE);
    if (object().sizeBytes() > object().repair().sizeMax()) {
      object().truncate(object().repair().sizeMax());
    }
    if (tryReserveMore(agent)) {
      agent.resume(this);
      return false;
    }
    // Settling is repeated if another member fails. A heal is repeated for a new mark.
    object().repair().advanceTo(owner.repair().isHeal() ? 0 : Long.MAX_VALUE);
    if (owner.repair().isHeal() && object().sizeBytes() <= RepairBatch.OBJECT_BYTES_MAX) {
      agent.syncs().syncAmongMany(object(), listener(this::done));
    } else {
      sync(agent, this::done);
    }
    return false;
  }

  private boolean tryReserveMore(DiskAgent agent) throws Outcome {
    if (object().marks().tombstone()) {
      return false;
    }
    ReservedSpace reservation = object().reservation();
    if (offset == 0) {
      reservation.adopt(reserved.regions(), owner.repair().isHeal() ? owner.epoch() : 0);
    }
    Range next = reservation.regions().next(offset);
    if (next == null) {
      return false;
    }
    long from = Math.max(offset, next.offset());
    Range step = next.narrowedTo(from, from + Limits.RESERVED_AT_ONCE_BYTES_MAX);
    offset = step.end();
    long needed = reservation.bytesNeeded(step);
    boolean held =
        needed == 0
            || (needed <= agent.space().availableBytes(agent.nowNs())
                && agent.space().tryTake(needed, agent.nowNs())
                && reservation.tryPreallocate(step));
    if (!held && reserved.onDisk && owner.repair().isHeal()) {
      Outcome full =
          new Outcome(
              ErrorCode.NO_SPACE,
              "the disk of this member has no room for what fallocate has reserved");
      throw agent.space().refusal(owner.replica().set, Room.ofBytes(needed), full, agent.nowNs());
    }
    if (!held) {
      LOG.warn("object {}: the disk has no room for what fallocate has reserved", object().key());
    }
    return held;
  }
}
