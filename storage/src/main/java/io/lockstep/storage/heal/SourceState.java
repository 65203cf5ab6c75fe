package io.lockstep.storage.heal;

import io.lockstep.core.Token;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.Regions;
import io.lockstep.wire.message.PieceLabel;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The state of one object at a source. Immutable.
 *
 * @param newest the newest token that the source knows
 * @param missedBy members that the source has a pending mark about
 * @param unsettled where the source may differ from members in step
 * @param missed where else it may differ from members out of step
 * @param stamp changes with its bytes; 0 = not known
 */
public record SourceState(
    boolean exists,
    boolean tombstone,
    long size,
    Token newest,
    Set<Integer> missedBy,
    Regions unsettled,
    Regions missed,
    long stamp,
    @Nullable DirtyMark dirty,
    PieceLabel label) {
  /** Stands for a source that did not answer. */
  public static final SourceState NONE = new SourceState(false, false, 0, Token.NONE, Set.of());

  public SourceState {
    missedBy = Set.copyOf(missedBy);
  }

  /** A source that may differ anywhere. */
  public SourceState(
      boolean exists, boolean tombstone, long size, Token newest, Set<Integer> missedBy) {
    this(exists, tombstone, size, newest, missedBy, Regions.ALL, Regions.ALL, 0, null);
  }

  /** A source without a label. */
  public SourceState(
      boolean exists,
      boolean tombstone,
      long size,
      Token newest,
      Set<Integer> missedBy,
      Regions unsettled,
      Regions missed,
      long stamp,
      @Nullable DirtyMark dirty) {
    this(
        exists,
        tombstone,
        size,
        newest,
        missedBy,
        unsettled,
        missed,
        stamp,
        dirty,
        PieceLabel.getDefaultInstance());
  }

  SourceState withoutRegions() {
    return new SourceState(
        exists, tombstone, size, newest, missedBy, Regions.ALL, Regions.ALL, 0, null, label);
  }

  /** The number of bytes to copy. */
  public long sizeBytes() {
    return exists ? size : 0;
  }
}
