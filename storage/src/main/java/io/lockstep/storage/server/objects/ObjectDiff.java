package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.objects.RequestOperation.Call;
import io.lockstep.storage.store.BlockPlaces.Filled;
import io.lockstep.storage.store.BlockPlaces.Frozen;
import io.lockstep.wire.message.ByteRange;
import io.lockstep.wire.message.DiffObjects;
import io.lockstep.wire.message.DiffObjectsReply;
import io.lockstep.wire.message.Reply;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Semaphore;

/**
 * Finds where an object, the target, differs from another, the base. Blocks in the same frozen
 * layer are equal (I12), and so are two holes. If both objects have data elsewhere, the bytes are
 * compared: no checksum decides. Each look may end early, and the answer then ends there, too.
 *
 * <p>Confined to the disk agent of its present step.
 */
public final class ObjectDiff extends SteppedRead {
  /** All comparisons of a daemon hold so many bytes between their two reads. */
  public static final int HELD_BYTES_MAX = 16 << 20;

  private static final int BLOCK = Limits.BLOCK_BYTES;

  /** Keeps an answer far below the limit of a frame. */
  private static final int RANGES_MAX = 8192;

  private final Source base;
  private final Source target;
  private final Semaphore room;
  private final RangeSet data = new RangeSet();
  private final RangeSet holes = new RangeSet();
  private final Deque<Range> uncompared = new ArrayDeque<>();

  /** What the answer covers. It only shrinks. */
  private Range range;

  private int heldBytes;

  public ObjectDiff(
      DaemonContext context, Call call, DiffObjects request, DoubtedReads votes, Semaphore room) {
    super(context, call, request.getContext(), votes);
    this.base = new Source(request.getBase(), request.getBaseSize());
    this.target = new Source(request.getContext().getInode(), request.getSize());
    this.range = new Range(request.getOffset(), request.getEnd());
    this.room = room;
  }

  public void start() {
    if (!tryBegin(range, Math.min(base.sizeBytes(), target.sizeBytes()))) {
      return;
    }
    if (base.inode() == 0) {
      lookAtTarget(Frozen.NONE);
    } else {
      look(base, places -> lookAtTarget(places.frozen(range)));
    }
  }

  private void lookAtTarget(Frozen ofBase) {
    endAt(ofBase.end());
    look(
        target,
        places -> {
          Frozen ofTarget = places.frozen(range);
          endAt(ofTarget.end());
          RangeSet shared = ofTarget.sharedWith(ofBase);
          Filled filled = places.filled(shared.gaps(range));
          endAt(filled.end());
          lookAtBase(shared.gaps(range), filled.blocks());
        });
  }

  private void lookAtBase(List<Range> unshared, RangeSet inTarget) {
    if (base.inode() == 0) {
      sort(unshared, RangeSet.of(List.of(new Range(0, base.sizeBytes()).blocks())), inTarget);
      return;
    }
    look(
        base,
        places -> {
          Filled filled = places.filled(unshared);
          endAt(filled.end());
          sort(unshared, filled.blocks(), inTarget);
        });
  }

  private void sort(List<Range> unshared, RangeSet inBase, RangeSet inTarget) {
    for (Range whole : unshared) {
      Range part = whole.narrowedTo(0, range.end());
      inTarget.gaps(part).forEach(hole -> inBase.within(hole).forEach(holes::add));
      for (Range filled : inTarget.within(part)) {
        if (base.inode() == 0) {
          data.add(filled);
        } else {
          inBase.gaps(filled).forEach(data::add);
          uncompared.addAll(inBase.within(filled));
        }
      }
    }
    compareNext();
  }

  private void compareNext() {
    Range rest = uncompared.poll();
    if (rest == null
        || isSpent()
        || (data.count() >= RANGES_MAX && rest.offset() > range.offset())) {
      endAt(rest == null ? range.end() : rest.offset());
      answer();
      return;
    }
    Range part = rest.narrowedTo(0, rest.offset() + Limits.PAYLOAD_BYTES_MAX);
    if (part.end() < rest.end()) {
      uncompared.push(new Range(part.end(), rest.end()));
    }
    if (room.tryAcquire((int) part.length())) {
      heldBytes = (int) part.length();
      read(base, part, before -> read(target, part, after -> compare(part, before, after)));
    } else if (part.offset() > range.offset()) {
      endAt(part.offset());
      answer();
    } else {
      fail(ErrorCode.BUSY, "too many objects are being compared");
    }
  }

  private void compare(Range part, byte[] before, byte[] after) {
    for (int from = 0; from < after.length; from += BLOCK) {
      int to = Math.min(after.length, from + BLOCK);
      if (!Arrays.equals(before, from, to, after, from, to)) {
        data.add(new Range(part.offset() + from, part.offset() + to));
      }
    }
    onEnded();
    compareNext();
  }

  @Override
  void onEnded() {
    room.release(heldBytes);
    heldBytes = 0;
  }

  private void endAt(long end) {
    range = range.narrowedTo(0, end);
  }

  private void answer() {
    DiffObjectsReply.Builder found =
        DiffObjectsReply.newBuilder()
            .addAllData(messages(data))
            .addAllHoles(messages(holes))
            .setEnd(range.end());
    finish(Reply.newBuilder().setDiffObjects(found).build());
  }

  private List<ByteRange> messages(RangeSet ranges) {
    return ranges.within(range).stream()
        .map(each -> ByteRange.newBuilder().setOffset(each.offset()).setEnd(each.end()).build())
        .toList();
  }
}
