package io.lockstep.fs.fuse;

import com.kenai.jffi.PageManager;
import io.lockstep.fs.vfs.VfsOptions;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Writes the answer to FUSE_INIT, the first request of the kernel. It takes those of the offered
 * features that the mount wants. The answer holds for the life of the connection, so also for each
 * successor of this process (P17). A successor must not rely on these features, because the mount
 * may have begun under a version that asked for fewer.
 *
 * <pre>
 *   fuse_init_out  major 4 | minor 4 | max_readahead 4 | flags 4 | max_background 2 |
 *                  congestion_threshold 2 | max_write 4 | time_gran 4 | max_pages 2 |
 *                  map_alignment 2 | flags2 4 | unused 28
 * </pre>
 *
 * <p>Immutable.
 */
final class InitReply {
  private static final int MAJOR = 7;

  /**
   * The minor version of protocol 7, the first with HANDLE_KILLPRIV_V2. From 23 on the kernel sends
   * rename flags.
   */
  private static final int MINOR = 33;

  private static final int ASYNC_READ = 1;

  /** An open truncates, without a SETATTR before it. */
  private static final int ATOMIC_O_TRUNC = 1 << 3;

  private static final int BIG_WRITES = 1 << 5;

  /**
   * The mount answers lookups of "." and ".." for every inode, so the kernel can make file handles.
   */
  private static final int EXPORT_SUPPORT = 1 << 4;

  /** The kernel passes the locks of fcntl(2) and flock(2) on. */
  private static final int LOCKS = 1 << 1 | 1 << 10;

  private static final int DO_READDIRPLUS = 1 << 13;

  /** The kernel asks for attributes only at the start of a listing, and while programs use them. */
  private static final int READDIRPLUS_AUTO = 1 << 14;

  private static final int ASYNC_DIO = 1 << 15;
  private static final int PARALLEL_DIROPS = 1 << 18;
  private static final int MAX_PAGES = 1 << 22;

  /**
   * The mount removes setuid and setgid from a file when a request says so. Without this, the
   * kernel asks for an extended attribute before each write.
   */
  private static final int HANDLE_KILLPRIV_V2 = 1 << 28;

  /** The kernel checks access control lists, and leaves the umask to the mount. */
  private static final int POSIX_ACL_AND_DONT_MASK = 1 << 20 | 1 << 6;

  /** Request and answer have a second word of flags. */
  private static final int INIT_EXT = 1 << 30;

  /** In that word, from Linux 6.6 on: a descriptor that bypasses the pages can be mapped shared. */
  private static final int DIRECT_IO_ALLOW_MMAP = 1 << 4;

  /** In that word, from Linux 6.12 on: mounts may map owners. Most requests then name no user. */
  private static final int ALLOW_IDMAP = 1 << 8;

  /** In that word, from protocol 7.47 on, and only for root: the kernel passes syncfs(2) on. */
  private static final int HAS_SYNCFS = 1 << 12;

  /** SETXATTR says whether an access control list removes setgid. */
  private static final int SETXATTR_EXT = 1 << 29;

  private static final int WANTED =
      INIT_EXT
          | ASYNC_READ
          | ATOMIC_O_TRUNC
          | BIG_WRITES
          | LOCKS
          | EXPORT_SUPPORT
          | ASYNC_DIO
          | PARALLEL_DIROPS
          | MAX_PAGES
          | HANDLE_KILLPRIV_V2
          | SETXATTR_EXT;

  /** The kernel reads ahead only as long as fewer buffered reads than this are under way. */
  private static final int CONGESTION_THRESHOLD = 48;

  private static final int BACKGROUND_MAX = 0xffff;
  private static final int TIME_GRANULARITY_NS = 1;
  private static final int BYTES = 64;

  private InitReply() {}

  /**
   * The answer without its header.
   *
   * @param readsMax how many asynchronous requests the kernel may have under way
   */
  static byte[] to(KernelRequest init, VfsOptions options, int readsMax) {
    int flags = init.offeredFlags() & wanted(options);
    int wanted2 = DIRECT_IO_ALLOW_MMAP | HAS_SYNCFS | ALLOW_IDMAP;
    return ByteBuffer.allocate(BYTES)
        .order(ByteOrder.nativeOrder())
        .putInt(MAJOR)
        .putInt(Math.min(init.offeredMinor(), MINOR))
        .putInt(init.offeredReadAhead())
        .putInt(flags)
        .putShort((short) Math.min(readsMax, BACKGROUND_MAX))
        .putShort((short) Math.min(readsMax, CONGESTION_THRESHOLD))
        .putInt(FuseRequest.DATA_BYTES_MAX)
        .putInt(TIME_GRANULARITY_NS)
        .putShort((short) (FuseRequest.DATA_BYTES_MAX / PageManager.getInstance().pageSize()))
        .putShort((short) 0)
        .putInt((flags & INIT_EXT) == 0 ? 0 : init.offeredFlags2() & wanted2)
        .array();
  }

  private static int wanted(VfsOptions options) {
    int listings = DO_READDIRPLUS | (options.isSnapshot() ? 0 : READDIRPLUS_AUTO);
    return WANTED | (options.acls() ? POSIX_ACL_AND_DONT_MASK : 0) | listings;
  }

  /** Such a kernel also writes dirty pages back before a read or write bypasses them. */
  static boolean offersDirectMappings(KernelRequest init) {
    return (init.offeredFlags() & INIT_EXT) != 0
        && (init.offeredFlags2() & DIRECT_IO_ALLOW_MMAP) != 0;
  }
}
