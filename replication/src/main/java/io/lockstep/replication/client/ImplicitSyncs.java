package io.lockstep.replication.client;

import io.lockstep.core.Outcome;
import io.lockstep.replication.losses.LossRecord;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.SharedSyncs;
import io.lockstep.wire.message.Attributes;

/**
 * Syncs the bytes of a file although no program has asked for that, as before it replaces another
 * (P59). Unlike an fsync, this needs no descriptor, and ends no record of a loss. Any thread may
 * call. Immutable.
 */
public final class ImplicitSyncs {
  private final MountSession session;
  private final FileTable table;
  private final OpenContents opened;
  private final SharedSyncs shared;

  ImplicitSyncs(Engine engine, FileTable table, OpenContents opened) {
    this.session = engine.session;
    this.table = table;
    this.opened = opened;
    this.shared = new SharedSyncs(engine.writes);
  }

  /** Never blocks. */
  public SyncState state(long inode) {
    InodeContent content = table.content(inode);
    // In this order, because bytes leave each place only when they count in the next.
    if ((content != null && (content.hasUnsentWrites() || content.unsyncedEpoch() != 0))
        || session.lostWrites().find(inode) != null) {
      return SyncState.UNSYNCED;
    }
    boolean wrote =
        content != null && content.file().isWriter() && content.file().buffer().bytesVersion() != 0;
    return wrote && session.isLeaseValid() ? SyncState.SYNCED : SyncState.UNKNOWN;
  }

  /**
   * Announces a {@link #sync}. A small file that is still in the buffer then needs no flush beyond
   * that of its dirty mark (P35). Never blocks.
   */
  public void expect(long inode) {
    FileWrites file = table.find(inode);
    if (file != null && !file.buffer().isEmpty()) {
      session.run(() -> shared.trySync(file, () -> {}));
    }
  }

  /** Blocks until the writes of all mounts are durable. Fails if this mount has lost some. */
  public void sync(Attributes file) throws Outcome {
    long inode = file.getInode();
    opened.awaitRoom();
    OpenContent open = opened.open(file);
    try {
      InodeContent content = table.content(inode);
      content.syncs().trySyncAmong(shared);
      if (state(inode) != SyncState.SYNCED) {
        content.syncBytes();
      }
    } finally {
      open.leave();
      opened.close(inode);
    }
    LossRecord loss = session.lostWrites().find(inode);
    if (loss != null) {
      throw new Outcome(loss.code(), "writes to inode " + inode + " were lost");
    }
  }
}
