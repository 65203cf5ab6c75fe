package io.lockstep.wire.posix;

import io.lockstep.wire.message.Cut;
import io.lockstep.wire.message.FileLayout;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * Tells the segments that truncations have cut off from later ones at the same offsets (P26). Inode
 * numbers rise, so a cut is an offset and a number. It replaces all earlier cuts at or behind its
 * offset, and the list grows only while each truncation leaves more than the one before. Immutable.
 */
public final class SegmentTruncations {
  /** The cuts of one file. They are part of its attributes, and of the label of its head. */
  public static final int MAX = 32;

  /** Behind so many cuts, a mount may drop a few segments without a further one. */
  public static final int SMALL_MAX = 4;

  private SegmentTruncations() {}

  /** Where the segments begin that lie wholly beyond the floor. */
  public static long offset(FileLayout layout, long floor) {
    return Layouts.piece(layout, floor - 1).end();
  }

  /** How many cuts would stay beside a new one at this offset. */
  public static long countBefore(FileLayout layout, long offset) {
    return layout.getCutsList().stream().filter(cut -> cut.getOffset() < offset).count();
  }

  /** Whether the segment with this offset and inode is cut off. */
  public static boolean covers(List<Cut> cuts, long offset, long inode) {
    return cuts.stream().anyMatch(cut -> offset >= cut.getOffset() && inode < cut.getBelowInode());
  }

  /** The shortest list that covers the same segments as these two. */
  public static List<Cut> union(List<Cut> some, List<Cut> others) {
    Comparator<Cut> order =
        Comparator.comparingLong(Cut::getOffset).thenComparingLong(cut -> -cut.getBelowInode());
    List<Cut> needed = new ArrayList<>();
    for (Cut cut : Stream.concat(some.stream(), others.stream()).sorted(order).toList()) {
      if (!covers(needed, cut.getOffset(), cut.getBelowInode() - 1)) {
        needed.add(cut);
      }
    }
    return needed;
  }
}
