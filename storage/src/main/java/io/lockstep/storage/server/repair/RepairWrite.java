package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Room;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.wire.Payload;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Takes the dirty mark of the source, and then writes its bytes, except where clients wrote.
 * Confined to one disk agent once it is submitted.
 */
final class RepairWrite extends RepairOperation {
  private final Range asked;
  private final Payload bytes;
  private final @Nullable DirtyMark dirtyAtSource;

  /** Releases {@code bytes} at its end. With an empty range, it only takes the mark. */
  RepairWrite(
      Owner owner,
      long inode,
      Range asked,
      Payload bytes,
      @Nullable DirtyMark dirtyAtSource,
      Consumer<ErrorCode> then) {
    super(
        owner,
        Repair.Step.WORK,
        inode,
        code -> {
          bytes.release();
          then.accept(code);
        });
    this.asked = asked;
    this.bytes = bytes;
    this.dirtyAtSource = dirtyAtSource;
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
    Range got = new Range(asked.offset(), asked.offset() + bytes.sizeBytes());
    if (got.end() < asked.end() && !taken().gaps(got.end(), Long.MAX_VALUE).isEmpty()) {
      check(agent.repair().onShortSource(owner.repair()));
    }
    if (store(agent.repair().onDirtyBytes(owner.repair(), copy(), dirtyAtSource), agent, batch)) {
      // Mark before data (I5).
      agent.resume(this);
      return false;
    }
    if (asked.length() > 0) {
      write(agent, got);
    }
    done();
    return false;
  }

  private void write(DiskAgent agent, Range got) throws Outcome {
    // Only a settling of what a mount has written may use the disk's reserve.
    boolean urgent = !owner.repair().isHeal() && object().marks().dirty() != null;
    boolean fits =
        urgent
            ? agent.space().tryTakeUrgently(got.length(), agent.nowNs())
            : agent.space().tryTake(got.length(), agent.nowNs());
    if (!fits && !object().reservation().needsNoSpace(List.of(got), agent.space())) {
      throw urgent
          ? agent.space().refusal(Room.ofBytes(got.length()), DiskSpace.full(), agent.nowNs())
          : agent.space().refusal(owner.replica().set, got.length(), agent.nowNs());
    }
    for (Range range : agent.healRules().writable(taken(), got.offset(), got.end())) {
      object().write(range.offset(), slice(range.offset() - got.offset(), range.length()));
      owner.replica().healedBytes.add(range.length());
      agent.counters().healedBytes.add(range.length());
    }
  }

  private ByteBuffer[] slice(long skip, long length) {
    long at = skip;
    long rest = length;
    ByteBuffer[] all = bytes.buffers();
    for (int i = 0; i < all.length; i++) {
      int from = (int) Math.min(at, all[i].remaining());
      int count = (int) Math.min(rest, all[i].remaining() - from);
      all[i] = all[i].slice(all[i].position() + from, count);
      at -= from;
      rest -= count;
    }
    return all;
  }
}
