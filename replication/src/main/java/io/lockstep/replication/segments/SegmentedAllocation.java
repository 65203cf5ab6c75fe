package io.lockstep.replication.segments;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.posix.Layouts;

/**
 * One call of fallocate(2) on a file of several pieces. Each step changes one piece, under a hold
 * of its own. As on a local disk, a failure may leave a part done. Immutable.
 */
record SegmentedAllocation(FileParts file, AllocateObject what, Descriptor.Begun begun) {
  /** A recall waits for one step. */
  private static final long STEP_BYTES = 1L << 30;

  void run() throws Outcome {
    Range rest = new Range(what.getOffset(), what.getOffset() + what.getLength());
    while (!rest.isEmpty()) {
      Range range = rest;
      rest =
          new Range(
              HeldCall.run(file, Holds.Access.ALONE, Range.NONE, call -> step(call, range)),
              range.end());
      file.session().onProgress();
    }
  }

  /** Returns where the next step begins. */
  private long step(HeldCall call, Range rest) throws Outcome {
    file.flags().forAllocation(what).check();
    Reshape reshape = Reshape.begin(call, begun);
    Range piece = Layouts.piece(file.layout().get(), rest.offset());
    Range step =
        rest.narrowedTo(
            0, Math.min(piece.end(), rest.offset() - rest.offset() % STEP_BYTES + STEP_BYTES));
    if (what.getPunchHole() && !call.has(piece.offset())) {
      // Punching moves the times even where there is a hole already.
      file.head().file().buffer().onSegmentWritten(file.session().wallTimeNs());
      Segment next = file.map().first(rest);
      return next == null ? rest.end() : next.getOffset();
    }
    if (!what.getPunchHole() && rest.offset() == what.getOffset() && step.end() < rest.end()) {
      file.head()
          .checkRoom(
              file.volume().get(),
              rest.length() - file.head().file().buffer().allocated() - file.written().allocated());
    }
    boolean keepsSize =
        what.getPunchHole() || (what.getKeepSize() && step.end() > file.layout().size());
    Reshape.PartChange change =
        (base, part) ->
            call.change(
                base,
                begun,
                (object, scoped) -> {
                  object.allocate(
                      what.toBuilder()
                          .setOffset(part.offset() - base)
                          .setLength(part.length())
                          .setKeepSize(keepsSize)
                          .build(),
                      scoped);
                  return 0;
                });
    if (keepsSize) {
      reshape.keepingSize(step, change);
    } else {
      reshape.fill(step, change);
    }
    return step.end();
  }
}
