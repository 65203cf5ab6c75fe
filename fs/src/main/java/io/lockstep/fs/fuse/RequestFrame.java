package io.lockstep.fs.fuse;

import io.lockstep.core.Check.BrokenInvariant;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.VanishedNodes;
import io.lockstep.fs.vfs.OperationLog.Kind;
import io.lockstep.fs.vfs.Vfs;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What all kernel requests have in common: each is recorded, and a failure becomes an errno. No
 * exception ever reaches libfuse. Safe for threads.
 */
final class RequestFrame {
  private static final Logger LOG = LoggerFactory.getLogger(RequestFrame.class);
  private static final int EIO = 5;
  private static final int EAGAIN = 11;

  /** The part of an operation that may fail. */
  interface Body {
    void run(FuseThread thread) throws Outcome;
  }

  /** The same, given the request of the thread. */
  interface Operation {
    void run(FuseThread thread, FuseRequest request) throws Outcome;
  }

  /** Tells the kernel that the request of a thread failed. */
  interface Refusal {
    void send(FuseThread thread, int errno);
  }

  private final FuseLibrary fuse;
  private final Vfs vfs;
  private final KernelCaches caches;
  private final LockFences fences;
  private final VanishedNodes vanished = new VanishedNodes();
  private final Set<String> reported = ConcurrentHashMap.newKeySet();

  RequestFrame(FuseLibrary fuse, Vfs vfs, KernelCaches caches, Journal journal) {
    this.fuse = fuse;
    this.vfs = vfs;
    this.caches = caches;
    this.fences = new LockFences(journal);
    fences.watch(vfs);
  }

  LockFences fences() {
    return fences;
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

  /** Serves a request of libfuse. */
  void serve(Kind kind, long request, long node, Body body) {
    serve(kind, request, node, body, (t, errno) -> t.replied(fuse.fuse_reply_err(request, errno)));
  }

  /**
   * Runs the body. If it throws before it has replied, the reply is an errno.
   *
   * @param request of libfuse; 0 = libfuse does not know it
   */
  void serve(Kind kind, long request, long node, Body body, Refusal refusal) {
    FuseThread thread = FuseThread.current();
    thread.begin(kind, request, inode(node), vfs.clock().nowNs());
    caches.onRequest(thread.memory().pid(), kind, node);
    int errno = 0;
    try {
      checkFences(kind, node, thread.memory());
      body.run(thread);
    } catch (Outcome e) {
      errno = errno(vanished.onFailed(thread.memory().pid(), kind, node, e.code()));
    } catch (BrokenInvariant e) {
      LOG.error("BROKEN INVARIANT in {} of inode {}: the operation fails", kind, inode(node), e);
      errno = EIO;
    } catch (Throwable e) {
      errno = EIO;
      if (reported.add(kind + " " + e.getClass().getName())) {
        LOG.error("{} of inode {} failed; said once for each kind", kind, inode(node), e);
      }
    }
    if (errno != 0 && !thread.hasReplied()) {
      if (errno == EIO || errno == ErrorCode.TIMED_OUT.errno()) {
        thread.onFailed(vfs.clock().nowNs());
      }
      refusal.send(thread, errno);
    }
    thread.end(errno == 0, vfs.clock().nowNs());
  }

  /**
   * Returns the errno of a code. EAGAIN means "would block" to an application, so any other code
   * with that errno becomes EIO.
   */
  static int errno(ErrorCode code) {
    return code.errno() == EAGAIN && code != ErrorCode.WOULD_BLOCK ? EIO : code.errno();
  }
}
