package io.lockstep.fs.fuse;

import io.lockstep.core.Check.BrokenInvariant;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog.Kind;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.SharedMappings;
import io.lockstep.fs.kernel.VanishedNodes;
import io.lockstep.fs.vfs.Vfs;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * What all kernel requests have in common: each is recorded, and a failure becomes an errno. No
 * exception ends its thread. Safe for threads.
 */
final class RequestFrame {
  private static final Logger LOG = LoggerFactory.getLogger(RequestFrame.class);

  /** The part of an operation that may fail. */
  interface Operation {
    void run(FuseThread thread, FuseRequest request) throws Outcome;
  }

  private final Vfs vfs;
  private final KernelCaches caches;
  private final LockFences fences;
  private final VanishedNodes vanished = new VanishedNodes();
  private final Set<String> reported = ConcurrentHashMap.newKeySet();

  RequestFrame(Vfs vfs, KernelCaches caches, LockFences fences) {
    this.vfs = vfs;
    this.caches = caches;
    this.fences = fences;
    fences.watch(vfs);
  }

  LockFences fences() {
    return fences;
  }

  SharedMappings mappings() {
    return caches.mappings();
  }

  long inode(long node) {
    return caches.inode(node);
  }

  private void checkFences(Kind kind, long node, KernelRequest request) throws Outcome {
    try {
      fences.beforeRequest(kind, inode(node), request);
    } catch (Outcome fenced) {
      if (kind == Kind.WRITE) {
        caches.onWriteRefused(node);
      }
      throw fenced;
    }
  }

  /**
   * Serves the request of this thread. If the operation throws before it has replied, the reply is
   * an errno.
   */
  void serve(Kind kind, Operation operation) {
    FuseThread thread = FuseThread.current();
    long node = thread.memory().subject();
    thread.begin(kind, inode(node), vfs.clock().nowNs());
    caches.onRequest(thread.memory().pid(), kind, node);
    int errno = 0;
    try {
      checkFences(kind, node, thread.memory());
      operation.run(thread, thread.memory());
    } catch (Outcome e) {
      errno = errno(vanished.onFailed(thread.memory().pid(), kind, node, e.code()));
    } catch (BrokenInvariant e) {
      LOG.error("BROKEN INVARIANT in {} of inode {}: the operation fails", kind, inode(node), e);
      errno = ErrorCodes.EIO();
    } catch (Throwable e) {
      errno = ErrorCodes.EIO();
      if (reported.add(kind + " " + e.getClass().getName())) {
        LOG.error("{} of inode {} failed; said once for each kind", kind, inode(node), e);
      }
    }
    if (errno != 0 && thread.reply().isOwed()) {
      if (errno == ErrorCodes.EIO() || errno == ErrorCode.TIMED_OUT.errno()) {
        thread.onFailed(vfs.clock().nowNs());
      }
      thread.reply().errno(errno);
    }
    thread.end(errno == 0, vfs.clock().nowNs());
  }

  /**
   * Returns the errno of a code. EAGAIN means "would block" to an application, so any other code
   * with that errno becomes EIO.
   */
  static int errno(ErrorCode code) {
    return code.errno() == ErrorCodes.EAGAIN() && code != ErrorCode.WOULD_BLOCK
        ? ErrorCodes.EIO()
        : code.errno();
  }
}
