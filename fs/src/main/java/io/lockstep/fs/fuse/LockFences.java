package io.lockstep.fs.fuse;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Locks;
import io.lockstep.fs.vfs.OperationLog.Kind;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.LockAction;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/**
 * Keeps a process that has lost an exclusive lock from changing any file, until it has unlocked,
 * locked anew or closed that descriptor (P32). Programs clean up under a lock even after an error:
 * SQLite would remove the journal of the next holder. Guarded by its concurrent maps.
 */
final class LockFences {
  private static final Set<Kind> CHANGES =
      EnumSet.of(
          Kind.SETATTR,
          Kind.MKNOD,
          Kind.MKDIR,
          Kind.UNLINK,
          Kind.RMDIR,
          Kind.SYMLINK,
          Kind.RENAME,
          Kind.LINK,
          Kind.CREATE,
          Kind.SETXATTR,
          Kind.REMOVEXATTR,
          Kind.FALLOCATE);

  /**
   * @param pid the process, or one of its threads; 0 stands for all in hidden PID namespaces
   */
  private record Holder(long inode, int pid) {
    boolean hasThread(int thread) {
      return pid == thread || Files.exists(Path.of("/proc/" + pid + "/task/" + thread));
    }
  }

  /** By handle: who has last asked for an exclusive lock through it. */
  private final Map<Long, Holder> holders = new ConcurrentHashMap<>();

  /** Those of them that have lost it. */
  private final Map<Long, Holder> fenced = new ConcurrentHashMap<>();

  /** Hears of the locks that this mount loses, or has lost in a handover. */
  void watch(Vfs vfs) {
    vfs.locks().onExclusiveLost(this::onLost);
    for (Locks.Inherited lock : vfs.locks().inherited()) {
      holders.put(lock.handle(), new Holder(lock.inode(), lock.pid()));
      if (vfs.locks().owesLoss(lock.handle())) {
        onLost(lock.handle());
      }
    }
  }

  void onLost(long handle) {
    holders.computeIfPresent(
        handle,
        (same, holder) -> {
          fenced.put(handle, holder);
          return null;
        });
  }

  /**
   * @param reported whether an earlier request has reported the loss, so that this one is served
   */
  void beforeLock(long handle, LockSpec spec, LockAction action, BooleanSupplier reported) {
    if (fenced.containsKey(handle) && (action == LockAction.UNLOCK || reported.getAsBoolean())) {
      fenced.remove(handle);
    }
    if (action == LockAction.LOCK_WRITE) {
      holders.put(handle, new Holder(spec.inode(), spec.pid()));
    }
  }

  /** Throws if the request is a change by a fenced process. The locked file has its own rule. */
  void beforeRequest(Kind kind, long inode, KernelRequest request) throws Outcome {
    if (kind == Kind.RELEASE) {
      holders.remove(request.handle());
      fenced.remove(request.handle());
    } else if (kind == Kind.FLUSH) {
      onClosed(request.handle(), request.pid());
    } else if (!fenced.isEmpty() && isChange(kind, request)) {
      for (Holder holder : fenced.values()) {
        if (holder.inode != inode && holder.hasThread(request.pid())) {
          throw new Outcome(ErrorCode.IO_ERROR, "this process has lost a lock");
        }
      }
    }
  }

  private static boolean isChange(Kind kind, KernelRequest request) {
    return switch (kind) {
      case OPEN -> request.truncates();
      case WRITE -> !request.isMappedWrite();
      default -> CHANGES.contains(kind);
    };
  }

  /** The children of a holder close its descriptors, too. */
  private void onClosed(long handle, int thread) {
    holders.computeIfPresent(handle, (same, holder) -> holder.pid == thread ? null : holder);
    Holder holder = fenced.get(handle);
    if (holder != null && holder.hasThread(thread)) {
      fenced.remove(handle);
    }
  }
}
