package io.lockstep.fs.handover;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Token;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.KeptEntry;
import io.lockstep.wire.message.KeptHandle;
import io.lockstep.wire.message.LockHolder;
import io.lockstep.wire.message.TokenMessage;

/**
 * Notes what the descriptor of one open file would have to report after a crash: writes that are
 * not sent or not synced, and losses that it has not reported.
 *
 * <p>A loss is reported when the kernel has the error, not when the descriptor has thrown it. So no
 * note of a loss is taken back while a request is under way that may be carrying such an error.
 *
 * <p>Guarded by its own lock, under which it reads the file's buffer and writes the log. Neither
 * calls back.
 */
final class OpenFileNotes {
  final OpenFile file;
  private final EntryLog log;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private KeptHandle noted;

  @GuardedBy("lock")
  private int underWay;

  /** How many losses of the file the notes cover. */
  @GuardedBy("lock")
  private long losses;

  @GuardedBy("lock")
  private boolean released;

  /**
   * @param noted what the log has
   */
  OpenFileNotes(OpenFile file, KeptHandle noted, EntryLog log) {
    this.file = file;
    this.noted = noted;
    this.log = log;
  }

  static KeptEntry entry(KeptHandle handle) {
    return KeptEntry.newBuilder().setHandle(handle).build();
  }

  /** A request begins that may report a loss. */
  void enter() {
    synchronized (lock) {
      underWay++;
    }
  }

  /** That request has succeeded, or the kernel has its error. */
  void leave() {
    synchronized (lock) {
      underWay--;
    }
  }

  /** Whether the notes cover so many losses of the file. */
  boolean covers(long count) {
    synchronized (lock) {
      return losses >= count;
    }
  }

  /** Notes that the file has had so many losses. Takes no note back. */
  void noteLosses(long count) {
    synchronized (lock) {
      if (!released && losses < count) {
        losses = count;
        if (underWay > 0 || file.descriptor().owesLoss(count)) {
          note(noted.toBuilder().setLostWrites(true).setLostAtFsync(true).build());
        } else if (file.descriptor().owesLossAtFsync(count)) {
          note(noted.toBuilder().setLostAtFsync(true).build());
        }
      }
    }
  }

  /** See {@link FileContent#storableBasis}. */
  Token notedBasis() {
    synchronized (lock) {
      return Convert.token(noted.getStorableBasis());
    }
  }

  boolean hasOldBasis() {
    return notedBasis().isOlderThan(file.content().storableBasis());
  }

  void noteBasis() {
    synchronized (lock) {
      if (!released && hasOldBasis()) {
        TokenMessage basis = Convert.message(file.content().storableBasis());
        note(noted.toBuilder().setStorableBasis(basis).build());
      }
    }
  }

  void noteHolder(LockHolder holder) {
    synchronized (lock) {
      if (!released && !holder.equals(noted.getHolder())) {
        note(noted.toBuilder().setHolder(holder).build());
      }
    }
  }

  /** Whether the notes say that writes are unsent or unsynced. */
  boolean isAtRisk() {
    synchronized (lock) {
      return noted.getUnsent() || noted.getUnsyncedEpoch() != 0;
    }
  }

  /** Brings the notes up to date. Returns {@link #isAtRisk}. */
  boolean refresh() {
    synchronized (lock) {
      if (released) {
        return false;
      }
      Descriptor descriptor = file.descriptor();
      // In the order in which bytes pass these states: they enter one before they leave another.
      boolean unsent = file.content().hasUnsentWrites();
      long unsyncedEpoch = file.content().unsyncedEpoch();
      // A loss that has just happened concerns all descriptors of the file, as unsent writes do.
      unsent |= file.content().losses() > losses;
      boolean lostForGood = file.hasLostDirectWrites();
      boolean lostWrites = descriptor.owesLoss(losses) || lostForGood;
      boolean lostAtFsync = descriptor.owesLossAtFsync(losses) || lostForGood;
      boolean keep = underWay > 0;
      KeptHandle now =
          noted.toBuilder()
              .setWriter(descriptor.writer())
              .setSparesLaterOpens(file.content().sparesLaterOpens())
              .setUnsent(unsent)
              .setUnsyncedEpoch(unsyncedEpoch)
              .setLostWrites(lostWrites || (keep && noted.getLostWrites()))
              .setLostAtFsync(lostAtFsync || (keep && noted.getLostAtFsync()))
              .setLostLocks(!descriptor.begin().hasItsLocks() || (keep && noted.getLostLocks()))
              .setSplit(descriptor.mayBeSplit() || (keep && noted.getSplit()))
              .build();
      note(now);
      return isAtRisk();
    }
  }

  @GuardedBy("lock")
  private void note(KeptHandle now) {
    if (!now.equals(noted)) {
      noted = now;
      log.put(entry(now));
    }
  }

  void release() {
    synchronized (lock) {
      released = true;
      log.remove(entry(noted));
    }
  }
}
