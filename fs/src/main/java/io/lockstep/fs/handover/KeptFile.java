package io.lockstep.fs.handover;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.message.KeptEntry;
import io.lockstep.wire.message.KeptHandle;

/**
 * Notes what the descriptor of one open file would have to report after a crash: writes that are
 * not sent, and losses that it has not reported.
 *
 * <p>A loss is reported when the kernel has the error, not when the descriptor has thrown it. So no
 * note is taken back while a request is under way that may be carrying such an error.
 *
 * <p>Guarded by its own lock, under which it reads the file's buffer and writes the log. Neither
 * calls back.
 */
final class KeptFile {
  final OpenFile file;
  private final EntryLog log;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private KeptHandle noted;

  @GuardedBy("lock")
  private int underWay;

  @GuardedBy("lock")
  private boolean released;

  /**
   * @param noted what the log has
   */
  KeptFile(OpenFile file, KeptHandle noted, EntryLog log) {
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
      refresh();
    }
  }

  /** Brings the notes up to date. Returns whether they say that writes are unsent. */
  boolean refresh() {
    synchronized (lock) {
      if (released) {
        return false;
      }
      Descriptor descriptor = file.descriptor();
      // In this order: bytes count as lost before they leave the buffer.
      boolean unsent = file.content().hasUnsentWrites();
      boolean lostWrites = descriptor.owesLoss(file.content().losses());
      boolean keep = underWay > 0;
      KeptHandle now =
          noted.toBuilder()
              .setUnsent(unsent || (keep && noted.getUnsent()))
              .setLostWrites(lostWrites || (keep && noted.getLostWrites()))
              .setLostLocks(!descriptor.begin().hasItsLocks() || (keep && noted.getLostLocks()))
              .setSplit(descriptor.mayBeSplit() || (keep && noted.getSplit()))
              .build();
      if (!now.equals(noted)) {
        noted = now;
        log.put(entry(now));
      }
      return now.getUnsent();
    }
  }

  void release() {
    synchronized (lock) {
      released = true;
      log.remove(entry(noted));
    }
  }
}
