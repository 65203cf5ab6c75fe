package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.Backlog;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.replication.client.SyncState;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.RenameEntryReply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.TimeUnit;

/**
 * Sends renames to the master, and first syncs a file that replaces another (P59). So after a power
 * cut, the name has its old or its new contents.
 *
 * <p>A rename to a free name needs no sync. But another mount may take the name at any moment, so
 * such a rename asks the master not to replace anything. Immutable.
 */
final class Renames {
  /** A writer's post-op has long synced a file that has not changed for this time. */
  private static final long SETTLED_NS = TimeUnit.SECONDS.toNanos(30);

  private final Clock clock;
  private final Contents contents;
  private final Lookups lookups;
  private final NameChanges changes;

  Renames(Clock clock, Contents contents, Lookups lookups, NameChanges changes) {
    this.clock = clock;
    this.contents = contents;
    this.lookups = lookups;
    this.changes = changes;
  }

  /** Called before the bytes of closed files are sent, so that those can ask for their sync. */
  void announce(RenameEntry asked) {
    Attributes source = lookups.peek(asked.getParent(), asked.getName());
    if (source != null && !asked.getNoReplace() && isKnownToReplace(asked)) {
      contents.expectSync(source.getInode());
    }
  }

  /**
   * @param earlier the changes that were unsent when the call began
   */
  RenameEntryReply run(RenameEntry asked, Backlog earlier) throws Outcome {
    if (asked.getNoReplace()) {
      return send(asked, earlier);
    }
    boolean seemsFree = !isKnownToReplace(asked) && !isKnownToBeSafe(asked);
    if (!seemsFree) {
      syncMoved(asked);
    }
    try {
      return send(asked.toBuilder().setNoReplace(seemsFree).build(), earlier);
    } catch (Outcome e) {
      // After a handover, this may be the answer to the try of the former process (P17).
      if (e.code() != ErrorCode.EXISTS) {
        throw e;
      }
    }
    syncMoved(asked);
    return send(asked, earlier);
  }

  private RenameEntryReply send(RenameEntry rename, Backlog earlier) throws Outcome {
    return changes.send(Request.newBuilder().setRenameEntry(rename), earlier).getRenameEntry();
  }

  private boolean isKnownToReplace(RenameEntry asked) {
    return asked.getExchange() || lookups.peek(asked.getNewParent(), asked.getNewName()) != null;
  }

  private boolean isKnownToBeSafe(RenameEntry asked) {
    Attributes source = lookups.peek(asked.getParent(), asked.getName());
    return source != null && !mayBeUnsynced(source);
  }

  private void syncMoved(RenameEntry asked) throws Outcome {
    maybeSync(asked.getParent(), asked.getName());
    if (asked.getExchange()) {
      maybeSync(asked.getNewParent(), asked.getNewName());
    }
  }

  private void maybeSync(long parent, ByteString name) throws Outcome {
    try {
      Attributes file = lookups.lookup(parent, name);
      if (mayBeUnsynced(file)) {
        OperationLog.phase("content");
        contents.sync(file);
      }
    } catch (Outcome e) {
      switch (e.code()) {
        // The master has the answer. A former process of this mount may have made the rename.
        case NOT_FOUND, STALE_HANDLE, OBJECT_DELETED -> {}
        default -> throw e;
      }
    }
  }

  private boolean mayBeUnsynced(Attributes file) {
    SyncState state =
        file.getType() == FileType.REGULAR ? contents.syncState(file.getInode()) : SyncState.SYNCED;
    return switch (state) {
      case SYNCED -> false;
      case UNSYNCED -> true;
      case UNKNOWN ->
          file.getSize() > 0 && Convert.nanos(file.getCtime()) > clock.wallTimeNs() - SETTLED_NS;
    };
  }
}
