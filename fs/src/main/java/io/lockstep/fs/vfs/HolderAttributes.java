package io.lockstep.fs.vfs;

import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.Backlog;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.Inodes;

/**
 * Changes the attributes of a regular file that belong to the holder of its lease, above all size
 * and times. The change goes through the file's content, whether or not the file is open.
 * Immutable.
 */
final class HolderAttributes {
  private final MasterCalls master;
  private final Contents contents;
  private final Names names;
  private final Opener opener;
  private final Files files;

  HolderAttributes(MasterCalls master, Contents contents, Names names, Opener opener, Files files) {
    this.master = master;
    this.contents = contents;
    this.names = names;
    this.opener = opener;
    this.files = files;
  }

  /**
   * Changes only the size, and returns the attributes after that. They are not for the cache, since
   * those that the holder does not keep may be as old as {@code of}.
   */
  Attributes truncate(Attributes of, SetAttributes change, long handle) throws Outcome {
    Attributes after = setAttributes(of, change, handle);
    if (after.getType() == FileType.REGULAR) {
      return after;
    }
    return of.toBuilder()
        .setSize(after.getSize())
        .setAllocated(after.getAllocated())
        .setMtime(after.getMtime())
        .setCtime(after.hasCtime() ? after.getCtime() : of.getCtime())
        .build();
  }

  /**
   * Changes size or times, and returns the attributes after that.
   *
   * @param handle that the application uses, or {@link Files#NO_HANDLE} for a file that need not be
   *     open
   */
  Attributes setAttributes(Attributes of, SetAttributes change, long handle) throws Outcome {
    if (change.hasSize()) {
      Files.checkEnd(0, change.getSize());
    }
    OperationLog.phase("content");
    if (handle != Files.NO_HANDLE) {
      OpenFile file = files.get(handle);
      if (change.hasSize()) {
        file.checkLocks();
      }
      return setAttributes(change, file.content(), file.descriptor());
    }
    contents.awaitRoom();
    if (change.hasSize() && Inodes.isExecutable(of)) {
      // Only an open finds out whether another mount runs the file.
      OpenFile file = opener.open(change.getCaller(), of.getInode(), OpenMode.READ_WRITE);
      try {
        return setAttributes(change, file.content(), file.descriptor());
      } finally {
        opener.leave(file);
      }
    }
    FileContent content = contents.open(of);
    Descriptor descriptor = content.newDescriptor(false);
    try {
      return setAttributes(change, content, descriptor);
    } finally {
      content.close(descriptor);
    }
  }

  private Attributes setAttributes(SetAttributes change, FileContent content, Descriptor descriptor)
      throws Outcome {
    Backlog earlier = master.backlog();
    master.awaitChanges(true);
    if (change.hasSize()) {
      earlier.checkNoneDropped();
    }
    OperationLog.phase("content");
    return content.setAttributes(change, descriptor);
  }

  /**
   * Sets times without a message, at least the change time. That works only for times alone, and
   * while this mount is writing the file. A truncation that repeats the last one sets only times.
   */
  boolean trySetTimes(Attributes of, SetAttributes times, long handle) throws Outcome {
    if (times.hasSize() && handle != Files.NO_HANDLE) {
      files.get(handle).checkLocks();
    }
    return tryHoldTimes(of, times, times.hasSize() && times.getSize() == of.getSize());
  }

  /** The same for the change time alone, and also before the first write to an empty file. */
  boolean tryMarkChanged(Attributes of) throws Outcome {
    return tryHoldTimes(of, SetAttributes.getDefaultInstance(), of.getSize() == 0);
  }

  /**
   * @param beginsWriting whether to open the buffer for that, if this mount has the lease
   */
  private boolean tryHoldTimes(Attributes of, SetAttributes times, boolean beginsWriting)
      throws Outcome {
    if (!names.shortcuts().mayHold()) {
      return false;
    }
    FileContent content = contents.open(of);
    try {
      if (names.shortcuts().tryHold(() -> content.trySetTimes(times))) {
        return true;
      }
      if (beginsWriting) {
        content.maybeBeginWriting();
      }
      return beginsWriting && names.shortcuts().tryHold(() -> content.trySetTimes(times));
    } finally {
      content.close(content.newDescriptor(false));
    }
  }

  /** After a chown, writes count for the new owner of the file. */
  void onAttributesSet(Attributes after) {
    contents.tryMoveAccounts(after);
  }
}
