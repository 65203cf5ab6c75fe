package io.lockstep.storage.heal;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.Regions;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Makes one sealed object equal to a source that the master chose (P1). No client writes it
 * meanwhile. The settler removes no dirty mark: the master clears those when all copies are equal.
 *
 * <p>For a snapshot, the source is another object, which nobody writes meanwhile either. Then only
 * its bytes and size are taken over: its token and marks are about that other object.
 *
 * <p>Confined to the control agent.
 */
public final class Settler {
  private final ObjectRepair repair;
  private final boolean fromOther;

  public Settler(long inode, long task, int source) {
    this(inode, task, source, false);
  }

  private Settler(long inode, long task, int source, boolean fromOther) {
    this.repair = new ObjectRepair(inode, task, List.of(source), Map.of(), null, null);
    this.fromOther = fromOther;
  }

  /**
   * Copies a range of another object of the source.
   *
   * @param range begins at a block
   * @param local whether the source is this member, so that both objects can share their blocks
   */
  public static Settler fromOther(long inode, long task, int source, Range range, boolean local) {
    Settler settler = new Settler(inode, task, source, true);
    settler.repair.limitTo(range);
    if (local) {
      settler.repair.preferSharing();
    }
    return settler;
  }

  public List<HealEffect> onStart() {
    return List.of(repair.start());
  }

  public List<HealEffect> onStat(ErrorCode code, SourceState found) {
    if (!fromOther || !code.isOk()) {
      return effects(repair.onStat(code, found));
    }
    // The other object may be deleted. This one must not go with it.
    ErrorCode usable = found.tombstone() ? ErrorCode.OBJECT_DELETED : ErrorCode.OK;
    SourceState bytes = new SourceState(found.exists(), false, found.size(), Token.NONE, Set.of());
    return effects(repair.onStat(usable, bytes));
  }

  /** {@code scope} are the bytes to compare, in whole blocks. */
  public List<HealEffect> onBegun(ErrorCode code, Regions scope) {
    return effects(repair.onBegun(code, scope));
  }

  public List<HealEffect> onCompared(ErrorCode code, byte[] source, byte[] local) {
    return effects(repair.onCompared(code, source, local));
  }

  /** {@code rest} are the parts that must still be copied; null if nothing was shared. */
  public List<HealEffect> onShared(ErrorCode code, @Nullable List<Range> rest) {
    return effects(repair.onShared(code, rest));
  }

  public List<HealEffect> onDone(ErrorCode code) {
    return effects(repair.onDone(code));
  }

  /** The bytes that are still to be compared. */
  public long leftBytes() {
    return repair.leftBytes();
  }

  public boolean isEnded() {
    return repair.state().isEnd();
  }

  /** OK, or why the repair failed. */
  public ErrorCode outcome() {
    return repair.state() == ObjectRepair.State.DONE ? ErrorCode.OK : repair.failure();
  }

  private static List<HealEffect> effects(HealEffect effect) {
    return effect == null ? List.of() : List.of(effect);
  }
}
