package io.lockstep.replication.buffer;

import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.ChangeTimes;
import io.lockstep.wire.posix.Timestamps;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The times of a file, as far as this mount knows them better than the master: the time of the last
 * write, or times that an application has set since. Confined to the lock of its {@link
 * WriteBuffer}.
 */
final class HeldTimes {
  private final LongPredicate isCtimeReplaced;

  /** The ctime that the master had when its times were last right. */
  private long masterCtimeNs;

  /**
   * When the file was last written or its times were set; 0 = the times of the master are right.
   */
  private long changedAtNs;

  private @Nullable Timestamp mtime;
  private @Nullable Timestamp atime;

  /** Whether an application chose the mtime after the last write. Settling keeps such a time. */
  private boolean mtimeChosen;

  /**
   * The version of the buffer at the last change of times that no member can tell the master; 0 =
   * the master has been told.
   */
  private long untoldAt;

  /** Whether a segment was written since the master last had the right times. */
  private boolean segmentWritten;

  /**
   * @param isCtimeReplaced whether the master will replace a ctime, even by an earlier one (P27)
   */
  HeldTimes(LongPredicate isCtimeReplaced) {
    this.isCtimeReplaced = isCtimeReplaced;
  }

  /** The times of the master are right. */
  void clear(Attributes master) {
    masterCtimeNs = Convert.nanos(master.getCtime());
    segmentWritten = false;
    changedAtNs = 0;
    mtime = null;
    atime = null;
    untoldAt = 0;
  }

  /** The master has executed this change. */
  void setByMaster(SetAttributes change, Attributes after) {
    clear(after);
    noteChoice(change);
  }

  private void noteChoice(SetAttributes change) {
    if (change.hasMtime() || change.getMtimeNow() || change.hasSize()) {
      mtimeChosen = change.hasMtime() && !change.getMtimeNow();
    }
  }

  /** The master knows the times as they were at that version. */
  void told(long version) {
    if (untoldAt <= version) {
      untoldAt = 0;
    }
  }

  /** Settling keeps a chosen mtime only if the master has it under the token of the last write. */
  void onRetaken(long version) {
    if (mtimeChosen && mtime != null) {
      untoldAt = version;
    }
  }

  /** Other mounts may have seen the file without its changes, so those count as made now (P33). */
  void onArrivingLate(Attributes settled, long wallTimeNs) {
    if (changedAtNs != 0) {
      Timestamp now = advance(ChangeTimes.after(Convert.nanos(settled.getCtime()), wallTimeNs));
      mtime = mtime == null || mtimeChosen ? mtime : now;
    }
  }

  boolean isAnyHeld() {
    return changedAtNs != 0;
  }

  boolean hasUntoldChoice() {
    return mtimeChosen && needMaster();
  }

  boolean needMaster() {
    return untoldAt != 0;
  }

  /**
   * @param version of the buffer after this write
   */
  void written(long wallTimeNs, long version) {
    if (mtimeChosen) {
      mtimeChosen = false;
      untoldAt = version;
    }
    mtime = advance(wallTimeNs);
  }

  /** Each change gets a later time, even if its thread or this mount's clock is a little late. */
  private Timestamp advance(long wallTimeNs) {
    changedAtNs = ChangeTimes.after(changedAtNs == 0 ? masterCtimeNs : changedAtNs, wallTimeNs);
    return Convert.timestamp(changedAtNs);
  }

  /**
   * An earlier holder may have chosen the mtime, which the settling of a segment would keep (P26).
   */
  void segmentWritten(long wallTimeNs, long version) {
    mtimeChosen |= !segmentWritten;
    segmentWritten = true;
    written(wallTimeNs, version);
  }

  /**
   * An application has set those times that are present (utimens).
   *
   * @param version of the buffer after this change
   */
  void set(SetAttributes times, long wallTimeNs, long version) {
    Timestamp now = advance(wallTimeNs);
    untoldAt = version;
    noteChoice(times);
    if (times.hasMtime() || times.getMtimeNow()) {
      mtime = times.getMtimeNow() ? now : Timestamps.inRange(times.getMtime());
    } else if (times.hasSize()) {
      mtime = now;
    }
    if (times.hasAtime() || times.getAtimeNow()) {
      atime = times.getAtimeNow() ? now : Timestamps.inRange(times.getAtime());
    }
  }

  void overlay(Attributes master, Attributes.Builder attributes) {
    if (mtime != null) {
      attributes.setMtime(mtime);
    }
    if (atime != null) {
      attributes.setAtime(atime);
    }
    long knownNs = Convert.nanos(master.getCtime());
    if (changedAtNs != 0 && outlasts(knownNs)) {
      attributes.setCtime(Convert.timestamp(changedAtNs));
    }
  }

  /**
   * Whether the held ctime counts rather than this one of the master. The later one usually does.
   */
  private boolean outlasts(long knownNs) {
    if (knownNs > changedAtNs) {
      return isCtimeReplaced.test(knownNs) && !isCtimeReplaced.test(changedAtNs);
    }
    // If the leader's clock was set back, an earlier ctime may be that of a later change.
    return knownNs == masterCtimeNs
        || !isCtimeReplaced.test(changedAtNs)
        || isCtimeReplaced.test(knownNs);
  }

  void tell(RefreshInodes.Update.Builder update) {
    if (mtime != null) {
      update.setMtime(mtime).setMtimeChosen(mtimeChosen);
    }
    if (atime != null) {
      update.setAtime(atime);
    }
    if (changedAtNs != 0) {
      update.setCtime(Convert.timestamp(changedAtNs));
    }
  }
}
