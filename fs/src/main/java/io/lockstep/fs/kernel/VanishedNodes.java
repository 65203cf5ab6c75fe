package io.lockstep.fs.kernel;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.calls.OperationLog.Kind;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Chooses the error for a call whose file the master has deleted since the kernel looked it up.
 *
 * <p>The master keeps a file without a name for only a few seconds (P15), and a call may be held up
 * for longer. If another mount has renamed a new file over it, the path has never been absent, so
 * ENOENT would be wrong. ESTALE makes the kernel look the path up again. A thread that then comes
 * back to the same node, as for its removed working directory, gets ENOENT.
 *
 * <p>Guarded by its atomic array.
 */
public final class VanishedNodes {
  /** These name no entry, so only their own node can be missing. */
  private static final Set<Kind> OF_ONE_NODE =
      EnumSet.of(
          Kind.GETATTR,
          Kind.SETATTR,
          Kind.READLINK,
          Kind.OPEN,
          Kind.OPENDIR,
          Kind.ACCESS,
          Kind.SETXATTR,
          Kind.GETXATTR,
          Kind.LISTXATTR,
          Kind.REMOVEXATTR);

  private static final int THREADS = 4096;

  /** By thread: the node for which it has last got ESTALE. */
  private final AtomicLongArray told = new AtomicLongArray(THREADS);

  /** Returns the error to give the kernel in place of this one. */
  public ErrorCode onFailed(int thread, Kind kind, long node, ErrorCode code) {
    boolean vanished = code == ErrorCode.NOT_FOUND && OF_ONE_NODE.contains(kind);
    return vanished && told.getAndSet(Math.floorMod(thread, THREADS), node) != node
        ? ErrorCode.STALE_HANDLE
        : code;
  }
}
