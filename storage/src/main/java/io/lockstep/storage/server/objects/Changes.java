package io.lockstep.storage.server.objects;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.server.disk.DaemonCounters;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.objects.RequestOperation.Call;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Convert;
import io.lockstep.wire.WrittenRanges;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.PreOp;
import io.lockstep.wire.message.TruncateObject;
import io.lockstep.wire.message.WriteObject;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** The changes that a client can make: write, pre-op, truncate and allocate. Immutable. */
public final class Changes {
  private Changes() {}

  public static DiskOperation write(Call call, WriteObject request, DaemonCounters counters) {
    return new ChangeOperation(call, request.getContext()) {
      private final int length = call.payload().sizeBytes();
      private List<Range> ranges = List.of();

      @Override
      boolean touchesData() {
        return length > 0;
      }

      @Override
      Regions changedBytes(StoredObject target) {
        return Regions.of(ranges);
      }

      @Override
      List<Long> cuts(long size) {
        List<Long> cuts = new ArrayList<>();
        for (Range range : ranges) {
          cuts.addAll(range.isEmpty() ? List.of() : cutsOf(range, size));
        }
        return cuts;
      }

      @Override
      long bytesNeeded(StoredObject target) {
        return length;
      }

      @Override
      boolean tryTakeSpace(DiskAgent agent, StoredObject target) throws Outcome {
        boolean fits =
            request.getBuffered()
                ? agent.space().tryTakeBuffered(length, agent.nowNs())
                : super.tryTakeSpace(agent, target);
        return fits || target.reservation().needsNoSpace(ranges, agent.space());
      }

      @Override
      void checkArguments() throws Outcome {
        ranges = WrittenRanges.of(request, length);
        for (Range range : ranges) {
          checkRange(range.offset(), range.length());
        }
      }

      @Override
      void apply(StoredObject target) throws Outcome {
        ByteBuffer[] rest = call.payload().buffers();
        for (Range range : ranges) {
          take(taken -> taken.add(range.offset(), range.end()));
          target.write(range.offset(), cut(rest, (int) range.length()));
        }
        counters.onWrite(length);
      }

      @Override
      boolean writesFromStart() {
        return length > 0 && ranges.size() == 1 && ranges.getFirst().offset() == 0;
      }

      @Override
      Durability durability() {
        return request.getDurability();
      }
    };
  }

  /** Returns views of the next {@code length} bytes of the buffers, and moves on behind them. */
  private static ByteBuffer[] cut(ByteBuffer[] buffers, int length) {
    List<ByteBuffer> views = new ArrayList<>(buffers.length);
    int missing = length;
    for (ByteBuffer buffer : buffers) {
      int count = Math.min(missing, buffer.remaining());
      if (count > 0) {
        views.add(buffer.slice(buffer.position(), count));
        buffer.position(buffer.position() + count);
        missing -= count;
      }
    }
    return views.toArray(ByteBuffer[]::new);
  }

  public static DiskOperation preOp(Call call, PreOp request) {
    return new ChangeOperation(call, request.getContext()) {
      @Override
      boolean touchesData() {
        return request.getContext().hasLabel();
      }

      @Override
      Regions changedBytes(StoredObject target) {
        return Regions.NONE;
      }

      @Override
      long bytesNeeded(StoredObject target) {
        return 0;
      }

      @Override
      void checkArguments() {}

      @Override
      void apply(StoredObject target) throws Outcome {
        if (touchesData() && !target.exists()) {
          target.truncate(0);
        }
      }
    };
  }

  public static DiskOperation truncate(Call call, TruncateObject request) {
    return new ChangeOperation(call, request.getContext()) {
      @Override
      boolean touchesData() {
        return true;
      }

      @Override
      long bytesNeeded(StoredObject target) {
        return 0;
      }

      @Override
      void checkArguments() throws Outcome {
        checkRange(request.getSize(), 0);
      }

      @Override
      List<Long> cuts(long size) {
        return size == request.getSize() ? List.of() : List.of(keptSize(size));
      }

      @Override
      long keptSize(long size) {
        return Math.min(size, request.getSize());
      }

      @Override
      boolean wantsSyncFirst(StoredObject target) throws IOException {
        return target.wantsSyncBeforeCut(request.getSize());
      }

      @Override
      Regions changedBytes(StoredObject target) {
        // An admitted change may still make the object longer.
        return Regions.of(
            request.getSize(), target.hasAdmitted() ? Long.MAX_VALUE : target.sizeBytes());
      }

      @Override
      void apply(StoredObject target) throws Outcome {
        take(taken -> taken.truncate(request.getSize()));
        target.repair().setFinalSize(0);
        target.truncate(request.getSize());
        target
            .repair()
            .onTruncated(
                Convert.token(request.getContext().getToken()), request.getContext().getCycle());
        // By the writer's size: this copy has another one if it heals, or if the request is
        // repeated.
        if (!request.getContext().hasSize()
            || request.getSize() <= request.getContext().getSize()) {
          Range cut = new Range(Convert.wholeBlocks(request.getSize()), Long.MAX_VALUE);
          reservation(cut).release(cut);
        }
      }
    };
  }

  public static DiskOperation allocate(Call call, AllocateObject request) {
    return new AllocateChange(call, request);
  }
}
