package io.lockstep.wire;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.wire.message.WriteObject;
import java.util.List;

/** Converts between a {@link WriteObject} and the ranges that its payload is for. Immutable. */
public final class WrittenRanges {
  /** A daemon that does not know extents refuses this offset, and so writes nothing wrong. */
  private static final long NO_OFFSET = -1;

  private WrittenRanges() {}

  /** Begins the request for these ranges: at least one, at most {@link Limits#EXTENTS_MAX}. */
  public static WriteObject.Builder message(List<Range> ranges) {
    WriteObject.Builder write = WriteObject.newBuilder();
    if (ranges.size() == 1) {
      return write.setOffset(ranges.getFirst().offset());
    }
    for (Range range : ranges) {
      write.addExtentsBuilder().setOffset(range.offset()).setLength((int) range.length());
    }
    return write.setOffset(NO_OFFSET);
  }

  /**
   * Returns the ranges of a request. The caller checks that each of them is inside of a file.
   *
   * @throws Outcome BAD_REQUEST if they are too many, or do not fit the payload
   */
  public static List<Range> of(WriteObject write, int payloadBytes) throws Outcome {
    if (write.getExtentsCount() == 0) {
      return List.of(new Range(write.getOffset(), write.getOffset() + payloadBytes));
    }
    if (write.getExtentsCount() > Limits.EXTENTS_MAX) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST,
          "a write of " + write.getExtentsCount() + " extents, at most " + Limits.EXTENTS_MAX);
    }
    List<Range> ranges = write.getExtentsList().stream().map(WrittenRanges::range).toList();
    long bytes = ranges.stream().mapToLong(Range::length).sum();
    if (bytes != payloadBytes) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST, "extents of " + bytes + " bytes, a payload of " + payloadBytes);
    }
    return ranges;
  }

  private static Range range(WriteObject.Extent extent) {
    long offset = extent.getOffset();
    return new Range(offset, offset + Integer.toUnsignedLong(extent.getLength()));
  }
}
