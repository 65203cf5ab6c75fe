package io.lockstep.replication.client;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.replication.segments.SegmentedFile;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.session.UncancelledWork;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.SharedSyncs;
import java.util.concurrent.CompletableFuture;

/**
 * Makes the writes to all pieces of one file durable, and blocks the caller's thread meanwhile. It
 * reports no lost writes: that depends on the descriptor. Immutable.
 */
final class InodeSyncs {
  private static final int SYNC_TRIES_MAX = 100;

  private final MountSession session;
  private final FileWrites file;
  private final SegmentedFile pieces;
  private final UncancelledWork syncs;

  InodeSyncs(FileWrites file, SegmentedFile pieces) {
    this.file = file;
    this.pieces = pieces;
    this.session = file.shared().session();
    this.syncs = new UncancelledWork(session);
  }

  /** Syncs this mount's writes to the first piece together with other files, if that works. */
  void trySyncAmong(SharedSyncs others) throws Outcome {
    file.firstLease().await();
    syncs.<Boolean>await(ended -> others.trySync(file, () -> ended.complete(true)));
  }

  /**
   * Returns OK when the writes so far are durable. Throws if the caller has given up.
   *
   * @param ofOthers whether the writes of other mounts count, too
   */
  ErrorCode sync(boolean times, boolean ofOthers) throws Outcome {
    file.firstLease().await();
    file.pages().lateStores().awaitPlaced();

    long upTo = file.buffer().lastWrite();

    try {
      if (ofOthers) {
        pieces.recallWriter();
      }
      return syncs.await(synced -> pieces.sync(upTo, times, synced::complete));
    } catch (Outcome late) {
      if (session.waits().isGivenUp()) {
        // Nobody reads this answer, so a loss stays for the other users of the descriptor.
        throw late;
      }
      return late.code();
    }
  }

  /** See {@link FileContent#inheritUnsynced}. */
  void inheritUnsynced(long epoch) throws Outcome {
    CompletableFuture<Void> taken = new CompletableFuture<>();
    session.run(() -> {
      pieces.inheritUnsynced(epoch);
      taken.complete(null);
      syncInherited(SYNC_TRIES_MAX);
    });
    session.await(taken);
  }

  /** After the last try, the writes count as unsynced until a program syncs them. */
  private void syncInherited(int triesLeft) {
    if (triesLeft > 0 && pieces.unsyncedEpoch() != 0) {
      pieces.sync(
          0,
          false,
          code -> {
            if (!code.isOk()) {
              session.schedule(session.times().memberCallNs(), () -> syncInherited(triesLeft - 1));
            }
          });
    }
  }
}
