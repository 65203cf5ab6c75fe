package io.lockstep.storage.store;

import io.lockstep.core.Token;
import io.lockstep.storage.heal.TakenRanges;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.repair.RepairNotes;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Holds the {@link RepairNotes} of one object, and the progress of its repair. Nothing of it is
 * durable: after a crash, the heal begins anew.
 *
 * <pre>
 *   taken    the ranges that clients changed on a WO member, which heal leaves alone (P10)
 *   rewritten how far a lost copy was written again since it failed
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
  private RepairNotes notes;
  private @Nullable Basis basis;
  private long position;
  private long finalSize;
  private long sizeMax = Long.MAX_VALUE;
  private long stamp;
  private boolean stamped;

  private long rewritten;

  private Token truncatedUnder = Token.NONE;
  private long truncatedInCycle;

  private long changedEpoch;

  /** That epoch when the object last stopped under a dirty mark. */
  private long failedEpoch;

  private @Nullable TakenRanges taken;
  private long takenEpoch;

  /**
   * @param onTaken called with the change of the number of ranges kept
   */
  RepairState(boolean residue, IntConsumer onTaken) {
    this.notes = RepairNotes.atStart(residue);
    this.onTaken = onTaken;
  }

  public RepairNotes notes() {
    return notes;
  }

  public void setNotes(RepairNotes next) {
    notes = next;
  }

  /** The task that repairs the object; 0 = none. */
  public long task() {
    return notes.owner() == null ? 0 : notes.owner().task();
  }

  void begin(Repair owner) {
    notes = notes.withOwner(owner);
    finalSize = 0;
    sizeMax = Long.MAX_VALUE;
    stamped = false;
  }

  public void end() {
    notes = notes.withOwner(null);
  }

  public boolean hasResidue() {
    return notes.residue();
  }

  public void forgetResidue() {
    notes = notes.withoutResidue();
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
    notes = notes.withCopiedDirty(notes.copiedDirty() && position > 0);
    return position;
  }

  /** The size to which the repair lets the copy grow; 0 if the start or a client has set it. */
  public long finalSize() {
    return finalSize;
  }

  /** A client has truncated the object. */
  public void onTruncated(Token token, long cycle) {
    truncatedUnder = token;
    truncatedInCycle = cycle;
  }

  /** Whether the object is known to have been truncated under this very mark. */
  public boolean wasTruncatedUnder(@Nullable DirtyMark mark) {
    return mark != null && mark.names(truncatedUnder, truncatedInCycle);
  }

  public void setFinalSize(long size) {
    finalSize = size;
  }

  /** The length to which the copy is cut once it has the bytes of its source (P1). */
  public long sizeMax() {
    return sizeMax;
  }

  public void setSizeMax(long size) {
    sizeMax = size;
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
    stamped = false;
    end();
  }

  /** Without a dirty mark, all changes of clients were durable (I5). */
  void onStopped(boolean dirty) {
    failedEpoch = dirty ? changedEpoch : failedEpoch;
    rewritten = 0;
  }

  // ---- clears

  /** Notes that this dirty mark was cleared, whether or not this member had it. */
  public void noteCleared(Token token, long cycle) {
    notes = notes.withCleared(new DirtyMark(token, cycle, 0));
    endSettling();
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

  public boolean isWrittenAt(long epoch) {
    return takenEpoch == epoch && hasTaken();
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
