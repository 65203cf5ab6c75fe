package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.repair.Verdict;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.InlineObjects;
import io.lockstep.wire.Payload;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Gives a new object its token, its marks and all its bytes. The object stays half repaired until
 * {@link RepairEnd.Finish}.
 *
 * <p>It refuses an object that has a record. So a request that arrives once more, perhaps after the
 * source or the copy was written, changes nothing (P16).
 *
 * <p>Confined to one disk agent once it is submitted.
 */
final class SmallCopyBegin extends RepairOperation {
  private static final byte[] ZEROS = new byte[Limits.BLOCK_BYTES];

  private final byte[] bytes;

  /** The other blocks are zeros, and become holes. */
  private final List<Range> data;

  private InlineObjects.@Nullable Birth birth;

  /**
   * @param then gets OK when the bytes are durable, or will be with the next sync of the database
   */
  SmallCopyBegin(Owner owner, long inode, byte[] bytes, Consumer<ErrorCode> then) {
    super(owner, Repair.Step.BEGIN, inode, then);
    this.bytes = bytes;
    this.data = dataIn(bytes);
  }

  private static List<Range> dataIn(byte[] bytes) {
    RangeSet data = new RangeSet();
    for (int from = 0; from < bytes.length; from += ZEROS.length) {
      int to = Math.min(bytes.length, from + ZEROS.length);
      if (!Arrays.equals(bytes, from, to, ZEROS, 0, to - from)) {
        data.add(new Range(from, to));
      }
    }
    return data.ranges();
  }

  @Override
  Verdict verdict(DiskAgent agent) {
    return object().marks().equals(ObjectMarks.NONE) ? super.verdict(agent) : Verdict.TAKEN;
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
    Repair repair = owner.repair();
    Set<Integer> absent = Set.copyOf(owner.replica().checkWriter(owner.epoch()).config().absent());
    if (agent.table().openFiles().isFull()) {
      throw new Outcome(ErrorCode.BUSY, "too many files of this member wait for a sync");
    }
    if (!agent.space().tryTake(bytes.length, agent.nowNs())) {
      throw agent.space().refusal(owner.replica().set, bytes.length, agent.nowNs());
    }
    ObjectMarks half =
        agent.repair().onBegin(repair, copy(), repair.seal(), null, absent, Regions.ALL);
    if (data.equals(List.of(new Range(0, bytes.length)))) {
      birth = agent.inline().tryBegin(object(), Payload.of(bytes), batch);
    }
    // A row is in the batch of its marks, but a file must wait for them (I5).
    agent.putMarks(owner.replica(), object(), half, batch, birth == null);
    object().admit();
    return true;
  }

  @Override
  public void onCommitted(DiskAgent agent) throws Outcome {
    object().onExecuted();
    object().beginRepair(owner.repair(), Regions.NONE);
    if (birth != null) {
      agent.inline().onCopyCommitted(birth);
    } else {
      agent.space().checkInodeForRepair(owner.replica().set, agent.nowNs());
      for (Range part : data) {
        ByteBuffer slice = ByteBuffer.wrap(bytes).slice((int) part.offset(), (int) part.length());
        object().write(part.offset(), new ByteBuffer[] {slice});
      }
      object().truncate(bytes.length);
    }
    agent.syncs().syncAmongMany(object(), listener(this::done));
  }
}
