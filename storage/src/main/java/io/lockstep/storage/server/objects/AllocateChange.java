package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Reply;
import java.util.List;

/**
 * Executes fallocate(2). In a zeroed range, it writes zeros where the bytes are not zero. The
 * blocks of a punched range are returned to the disk, and those of any other range are reserved.
 * Confined to one disk agent once it is submitted.
 */
final class AllocateChange extends ChangeOperation {
  private final AllocateObject request;
  private final Range range;
  private final boolean zeroes;
  private boolean reserves;

  AllocateChange(Call call, AllocateObject request) {
    super(call, request.getContext());
    this.request = request;
    this.range = new Range(request.getOffset(), request.getOffset() + request.getLength());
    this.zeroes = request.getPunchHole() || request.getZeroRange();
  }

  @Override
  boolean touchesData() {
    return true;
  }

  @Override
  void checkArguments() throws Outcome {
    checkRange(request.getOffset(), request.getLength());
    checkRange(request.getReserveEnd(), 0);
    if (range.isEmpty()) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "nothing to allocate");
    }
    if (request.getReserveEnd() != 0 && range.length() > Limits.RESERVED_AT_ONCE_BYTES_MAX) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST, range.length() + " bytes are too many to reserve at once");
    }
  }

  @Override
  Regions changedBytes(StoredObject target) {
    return zeroes ? Regions.of(range.offset(), range.end()) : Regions.NONE;
  }

  @Override
  List<Long> cuts(long size) {
    if (zeroes) {
      return cutsOf(range, size);
    }
    return range.end() > size ? List.of(size) : List.of();
  }

  @Override
  long bytesNeeded(StoredObject target) {
    if (reserves) {
      return target.reservation().bytesNeeded(range.blocks());
    }
    return request.getPunchHole() ? 0 : Math.max(0, range.end() - target.sizeBytes());
  }

  /** A call that cannot succeed fails in its first step, before it has filled the disk. */
  @Override
  boolean tryTakeSpace(DiskAgent agent, StoredObject target) throws Outcome {
    reserves = request.getReserveEnd() != 0 && !request.getPunchHole();
    Range whole = new Range(range.offset(), request.getReserveEnd());
    if (reserves
        && target.reservation().bytesNeeded(whole) > agent.space().availableBytes(agent.nowNs())) {
      return false;
    }
    return super.tryTakeSpace(agent, target);
  }

  @Override
  long bytesWanted(StoredObject target) {
    return reserves
        ? target.reservation().bytesNeeded(new Range(range.offset(), request.getReserveEnd()))
        : super.bytesWanted(target);
  }

  @Override
  Reply count(StoredObject target) {
    return reserves || request.getPunchHole() ? super.count(target) : Replies.OK;
  }

  @Override
  void apply(StoredObject target) throws Outcome {
    boolean extend = !request.getKeepSize() && !request.getPunchHole();
    // Heal must copy what a later append puts behind the end, since that may never arrive here.
    long end =
        extend || !request.getContext().hasSize()
            ? range.end()
            : Math.min(range.end(), request.getContext().getSize());
    if (zeroes && range.offset() < end) {
      take(taken -> taken.zero(range.offset(), end));
    }
    if (request.getPunchHole()) {
      target.punch(range.offset(), range.end());
      Range freed =
          range.punchedBlocks(
              request.getContext().hasSize() ? request.getContext().getSize() : target.sizeBytes());
      reservation(freed).release(freed);
    } else if (zeroes) {
      target.zero(range.offset(), range.end());
    }
    if (reserves) {
      reservation(range.blocks()).reserve(range.blocks());
    }

    if (extend) {
      take(taken -> taken.extend(range.end()));
    }
    if (extend && range.end() > target.sizeBytes()) {
      target.truncate(range.end());
    } else if (!target.exists()) {
      target.truncate(0);
    }
  }
}
