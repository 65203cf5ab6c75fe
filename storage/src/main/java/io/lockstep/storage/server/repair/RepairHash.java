package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.BlockHashes;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Gets the checksums of a range of the local file. Confined to one disk agent once it is submitted.
 */
final class RepairHash extends RepairOperation {
  private final HealEffect.Compare compare;
  private final BiConsumer<ErrorCode, @Nullable BlockHashes> then;

  RepairHash(
      Owner owner, HealEffect.Compare compare, BiConsumer<ErrorCode, @Nullable BlockHashes> then) {
    super(owner, Repair.Step.WORK, compare.inode(), code -> then.accept(code, null));
    this.compare = compare;
    this.then = then;
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
    if (awaitsBytes(
        agent, object(), compare.offset(), (long) compare.blocks() * Limits.BLOCK_BYTES)) {
      return false;
    }
    // The copy equals its source before this range, but for a hole at its end, which it gets now.
    growTo(compare.offset());
    object().repair().advanceTo(compare.offset());
    long size = object().repair().finalSize();
    then.accept(
        ErrorCode.OK, object().audit().learnHashes(compare.offset(), compare.blocks(), size));
    return false;
  }
}
