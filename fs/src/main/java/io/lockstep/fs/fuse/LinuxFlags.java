package io.lockstep.fs.fuse;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.wire.message.Durability;

/** Decodes the flags in Linux requests, with the values of this machine. Immutable. */
public final class LinuxFlags {
  private static final int O_ACCMODE = 3;
  private static final int O_WRONLY = 1;
  private static final int O_RDWR = 2;

  /** The kernel adds this for execve(2), and removes it from the flags of open(2). */
  private static final int FMODE_EXEC = 040;

  private static final int O_EXCL = 0200;
  static final int O_TRUNC = 01000;
  private static final int O_APPEND = 02000;
  private static final int O_DSYNC = 010000;
  private static final int O_SYNC = 04000000 | O_DSYNC;
  private static final int O_NOATIME = 01000000;
  private static final int O_DIRECT =
      "aarch64".equals(System.getProperty("os.arch")) ? 0200000 : 040000;

  static final int SET_MODE = 1;
  static final int SET_UID = 1 << 1;
  static final int SET_GID = 1 << 2;
  static final int SET_SIZE = 1 << 3;
  static final int SET_ATIME = 1 << 4;
  static final int SET_MTIME = 1 << 5;
  static final int SET_ATIME_NOW = 1 << 7;
  static final int SET_MTIME_NOW = 1 << 8;
  static final int SET_ANY =
      SET_MODE
          | SET_UID
          | SET_GID
          | SET_SIZE
          | SET_ATIME
          | SET_MTIME
          | SET_ATIME_NOW
          | SET_MTIME_NOW;

  static final int SEEK_DATA = 3;
  static final int SEEK_HOLE = 4;

  private static final int RENAME_NOREPLACE = 1;
  private static final int RENAME_EXCHANGE = 2;
  private static final int RENAME_WHITEOUT = 4;

  /** FUSE_READ_LOCKOWNER and FUSE_WRITE_LOCKOWNER. */
  private static final int HAS_LOCK_OWNER = 1 << 1;

  static final int FOPEN_DIRECT_IO = 1;
  static final int FOPEN_KEEP_CACHE = 1 << 1;
  private static final int FOPEN_PARALLEL_DIRECT_WRITES = 1 << 6;

  private LinuxFlags() {}

  static RenameMode renameMode(int flags) throws Outcome {
    if ((flags & ~(RENAME_NOREPLACE | RENAME_EXCHANGE | RENAME_WHITEOUT)) != 0) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "rename flags " + flags);
    }
    return new RenameMode(
        (flags & RENAME_NOREPLACE) != 0,
        (flags & RENAME_EXCHANGE) != 0,
        (flags & RENAME_WHITEOUT) != 0);
  }

  /** The kind of a SETATTR. */
  static CallerRights.Change change(int set) {
    if ((set & (SET_UID | SET_GID)) != 0) {
      return CallerRights.Change.OWNER;
    }
    boolean touch = set == (SET_ATIME | SET_ATIME_NOW | SET_MTIME | SET_MTIME_NOW);
    return touch ? CallerRights.Change.TOUCH : CallerRights.Change.OTHER;
  }

  static OpenMode mode(int flags) {
    int access = flags & O_ACCMODE;
    return new OpenMode(
        access != O_WRONLY,
        access == O_WRONLY || access == O_RDWR,
        (flags & O_EXCL) != 0,
        (flags & O_TRUNC) != 0,
        isDirect(flags),
        isAppend(flags),
        executes(flags));
  }

  static boolean isDirect(int flags) {
    return (flags & O_DIRECT) != 0;
  }

  /**
   * Whether reads and writes of this descriptor bypass the kernel's pages. Appends do, for two
   * reasons. The kernel splits a write to pages that it does not have, and a record of another
   * mount could land between the pieces. And the kernel does not know where other mounts have moved
   * the end.
   */
  public static boolean bypassesPages(int flags) {
    return isDirect(flags) || isAppend(flags);
  }

  /**
   * Whether a read or write with these flags of its own goes through the kernel's pages. Only
   * direct ones name a lock owner. The flags of the descriptor do not say, because fcntl(2) changes
   * them.
   */
  public static boolean usesPages(int requestFlags) {
    return (requestFlags & HAS_LOCK_OWNER) == 0;
  }

  /**
   * The flags of the reply to an open. Linux 6.2 and newer then sends several direct writes of a
   * file at once, unless they make it longer. The eager lock orders those that overlap.
   */
  static int openReply(int flags) {
    return createReply(flags) | (isDirect(flags) ? FOPEN_PARALLEL_DIRECT_WRITES : 0);
  }

  static int createReply(int flags) {
    return bypassesPages(flags) ? FOPEN_DIRECT_IO : 0;
  }

  /**
   * Whether using the descriptor counts as a read. Its open must, because the kernel may answer all
   * reads from its pages.
   */
  static boolean movesAtime(int flags) {
    return (flags & O_ACCMODE) != O_WRONLY && (flags & O_NOATIME) == 0;
  }

  /** Whether execve(2) opens the file. */
  static boolean executes(int flags) {
    return (flags & FMODE_EXEC) != 0;
  }

  static boolean isAppend(int flags) {
    return (flags & O_APPEND) != 0;
  }

  /**
   * What a write with these flags waits for. The kernel adds them for RWF_SYNC and RWF_DSYNC, too
   * ({@code fuse_write_flags}). Only a write through its pages is followed by an FSYNC, of data
   * alone for O_DSYNC ({@code fuse_cache_write_iter}, {@code fuse_direct_write_iter}).
   */
  static Durability durability(int flags) {
    if ((flags & O_SYNC) == O_SYNC) {
      return Durability.DATA_AND_TIMES;
    }
    return (flags & O_DSYNC) != 0 ? Durability.DATA : Durability.RECEIVED;
  }
}
