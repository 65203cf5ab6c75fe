package io.lockstep.storage.store;

import io.lockstep.core.Token;
import io.lockstep.storage.heal.TakenRanges;
import io.lockstep.storage.marks.DirtyMark;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * What a heal needs to know of one object beside its bytes and marks. Nothing of it is durable:
 * after a crash, the heal begins anew.
 *
 * <pre>
 *   task     the repair that owns the object; a later one replaces an earlier one
 *   cleared  the newest dirty mark that a client or the master has cleared in this run
 *   taken    the ranges that clients changed on a WO member, which heal leaves alone (P10)
 *   rewritten how far a lost copy was written again since it failed
 *   residue  whether an earlier run left a mark, and no heal or settling has followed
 *   position how far the last repair has got, so that the next try goes on there
 *   stamp    tells other members whether the bytes have changed since they last asked
 * </pre>
 *
 * <p>Confined to the disk agent of its object.
 */
public final class RepairState {
  /**
   * What must stay the same for a position to be valid. Immutable.
   *
   * @param id for a heal, the epoch from which on this member has received every write. For
   *     settling, the stamp of the source
   */
  public record Basis(boolean settling, long id) {}

  private final IntConsumer onTaken;
  private boolean residue;
  private @Nullable Basis basis;
  private long position;
  private long finalSize;
  private long stamp;
  private boolean stamped;
  private long task;
  private long rewritten;
  private boolean copiedDirty;
  private long changedEpoch;

  /** That epoch when the object last stopped. */
  private long failedEpoch;

  /** The newest dirty mark that was cleared in this run, or null. */
  private @Nullable DirtyMark cleared;

  private @Nullable TakenRanges taken;
  private long takenEpoch;

  /**
   * @param onTaken called with the change of the number of ranges kept
   */
  RepairState(boolean residue, IntConsumer onTaken) {
    this.residue = residue;
    this.onTaken = onTaken;
  }

  // ---- task

  /** The task that repairs the object; 0 = none. */
  public long task() {
    return task;
  }

  void begin(long newTask) {
    task = newTask;
    finalSize = 0;
    stamped = false;
  }

  public void end() {
    task = 0;
  }

  public boolean hasResidue() {
    return residue;
  }

  public void forgetResidue() {
    residue = false;
  }

  /** Bytes were dirty at their source, so other members may never get them. */
  public void noteCopiedDirty() {
    copiedDirty = true;
  }

  /** Whether this repair has copied such bytes, or a try that it continues. */
  public boolean hasCopiedDirty() {
    return copiedDirty;
  }

  // ---- position

  /**
   * Returns where a repair begins: where the last one stopped if the basis is the same, else at 0.
   *
   * @param now null = this repair neither uses a position nor leaves one
   */
  public long resume(@Nullable Basis now, long offsetMax) {
    position = now != null && now.equals(basis) ? Math.min(position, offsetMax) : 0;
    basis = now;
    copiedDirty &= position > 0;
    return position;
  }

  /** The size to which the repair lets the copy grow; 0 if the start or a client has set it. */
  public long finalSize() {
    return finalSize;
  }

  public void setFinalSize(long size) {
    finalSize = size;
  }

  /** The copy equals its source before this offset. */
  public void advanceTo(long offset) {
    position = offset;
  }

  /**
   * A number that stays the same until the bytes change. The clock keeps runs and members apart.
   */
  public long stamp(long nowNs) {
    if (!stamped) {
      stamp = nowNs == stamp ? nowNs + 1 : nowNs;
      stamped = true;
    }
    return stamp;
  }

  void onClientChange() {
    stamped = false;
    endSettling();
  }

  private void endSettling() {
    if (basis != null && basis.settling()) {
      basis = null;
    }
  }

  // ---- renewal

  /** The offset up to which a lost copy was written again; {@code Long.MAX_VALUE} = all of it. */
  long rewritten() {
    return rewritten;
  }

  void onRewritten(long offset) {
    rewritten = offset;
  }

  /** Ends a repair under way, since it compared bytes that may be gone. */
  void onRenewed() {
    basis = null;
    end();
  }

  void onStopped() {
    failedEpoch = changedEpoch;
    rewritten = 0;
  }

  // ---- clears

  /** Notes that this dirty mark was cleared, whether or not this member had it. */
  public void noteCleared(Token token, long cycle) {
    cleared = DirtyMark.newer(cleared, new DirtyMark(token, cycle, 0));
    endSettling();
  }

  /** Returns a source's dirty mark, or null if it was cleared meanwhile. */
  public @Nullable DirtyMark uncleared(@Nullable DirtyMark ofSource) {
    boolean gone = cleared != null && DirtyMark.newer(cleared, ofSource).equals(cleared);
    return gone ? null : ofSource;
  }

  // ---- what clients changed

  public void noteChange(long epoch) {
    changedEpoch = epoch;
  }

  /** Whether a failure in this run may have lost a client's change of this epoch or a later one. */
  public boolean hasFailedSince(long epoch) {
    return failedEpoch != 0 && failedEpoch >= epoch;
  }

  /** The ranges that clients changed since this epoch was adopted. */
  public TakenRanges taken(long epoch) {
    if (taken == null || takenEpoch != epoch) {
      onTaken.accept(taken == null ? 0 : -taken.count());
      taken = new TakenRanges();
      takenEpoch = epoch;
    }
    return taken;
  }

  /** Records what a client with this token changes on a WO replica. */
  public void take(long epoch, Token token, Consumer<TakenRanges> change) {
    TakenRanges ranges = taken(epoch);
    int before = ranges.count();
    ranges.touch(token);
    change.accept(ranges);
    onTaken.accept(ranges.count() - before);
  }

  public void clearTaken() {
    if (taken != null) {
      onTaken.accept(-taken.count());
      taken.clear();
    }
  }

  boolean hasTaken() {
    return taken != null && taken.isTouched();
  }

  void forgetTaken() {
    clearTaken();
    taken = null;
  }

  /** Forgets what clients changed at another epoch. */
  void forgetTaken(long epochNow) {
    if (taken != null && takenEpoch != epochNow) {
      forgetTaken();
    }
  }
}
