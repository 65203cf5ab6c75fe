package io.lockstep.fs.kernel;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.SqliteFiles.Role;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.client.FileContent;
import io.lockstep.wire.message.LockAction;
import java.util.Map;

/**
 * Decides which of the kernel's pages need the exclusive lease, because a program may store into
 * them (P60). The kernel reports neither a mapping nor a store, and maps pages that read(2) has
 * fetched. So these are all pages of a file that is open to read and write, unless {@link
 * SqliteFiles} knows better. Each such open empties the pages from before. Immutable.
 */
public final class SharedMappings {
  /** Has the kernel drop all pages of a file. */
  interface Pages {
    void drop(long inode) throws Outcome;
  }

  private static final int SUFFIX_BYTES = 4;
  private static final Map<ByteString, Role> SUFFIXES =
      Map.of(
          ByteString.copyFromUtf8("-wal"), Role.LOG, ByteString.copyFromUtf8("-shm"), Role.INDEX);

  private final Vfs vfs;
  private final Pages pages;
  private final SqliteFiles sqlite;

  SharedMappings(Vfs vfs, Pages pages) {
    this.vfs = vfs;
    this.pages = pages;
    this.sqlite = new SqliteFiles(vfs.files()::isOpenToReadAndWrite);
  }

  /** Before a read or write through the pages. The result is to be run at its end. */
  Runnable beforeFill(long inode, long handle) throws Outcome {
    FileContent content = vfs.files().get(handle).content();
    boolean storable =
        vfs.files().isOpenToReadAndWrite(inode) && !sqlite.tryShare(inode, content.ownsSize());
    return storable ? content.beginStorableFill() : () -> {};
  }

  /** A lookup has found this inode, or a create has, which has opened one handle on it. */
  void onFound(long parent, ByteString name, long inode, int ownHandles) {
    int stem = name.size() - SUFFIX_BYTES;
    Role role = stem > 0 ? SUFFIXES.get(name.substring(stem)) : null;
    if (role != null && !sqlite.isEmpty()) {
      try {
        long other = vfs.lookup(parent, name.substring(0, stem)).getInode();
        sqlite.onFoundBeside(
            other, inode, role, () -> vfs.files().openToReadAndWrite(inode).size() == ownHandles);
      } catch (Outcome _) {
        // No database has that name, or the file is treated like any other.
      }
    }
  }

  /** Before a program asks for a lock, or unlocks. {@link #onLockRefused} follows a failure. */
  public void beforeLock(LockSpec spec, LockAction action) throws Outcome {
    long sharedFills = sqlite.onLock(spec, action);
    if (sharedFills > 0) {
      pages.drop(spec.inode());
      sqlite.onDropped(spec.inode(), sharedFills);
    }
  }

  /** By any thread. */
  public void onLockRefused(LockSpec spec, LockAction action) {
    if (action == LockAction.LOCK_WRITE) {
      sqlite.onWriteLockRefused(spec);
    }
  }
}
