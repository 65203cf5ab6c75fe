package io.lockstep.storage.server.disk;

import io.lockstep.core.MemberMode;
import io.lockstep.storage.heal.Healer;
import org.jspecify.annotations.Nullable;

/** Tells other work of the daemon how far a replica's heal is. Confined to the control agent. */
public final class RunningHeal {
  private @Nullable Healer healer;
  private long epoch;

  RunningHeal() {}

  public void onStarted(Healer started, long atEpoch) {
    healer = started;
    epoch = atEpoch;
  }

  /** Whether the object differs from its other copies only where marks say so (I13). */
  public boolean trustsMarksOf(long inode, MemberMode mode, long atEpoch) {
    return mode == MemberMode.RW || (runsAt(atEpoch) && healer.trustsMarksOf(inode));
  }

  /** Whether the object has every write, unless a source has a pending mark about this member. */
  public boolean hasHealed(long inode, long atEpoch) {
    return runsAt(atEpoch) && healer.hasHealed(inode);
  }

  /** The replica probably has the large objects up to this inode. */
  public long inodeMax(MemberMode mode, long atEpoch) {
    if (mode == MemberMode.RW) {
      return Healer.ALL;
    }
    return runsAt(atEpoch) ? healer.inodeMax() : 0;
  }

  /** Whether the master may make the member RW at any moment. */
  public boolean hasReported(long atEpoch) {
    return runsAt(atEpoch) && healer.hasReported();
  }

  /** Has the heal find the pending marks that exist now. Returns false if it is too late (P41). */
  public boolean tryLookAgain(long atEpoch) {
    return !runsAt(atEpoch) || healer.tryLookAgain();
  }

  private boolean runsAt(long atEpoch) {
    return healer != null && epoch == atEpoch;
  }
}
