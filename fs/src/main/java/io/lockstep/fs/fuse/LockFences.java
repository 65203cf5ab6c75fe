package io.lockstep.fs.fuse;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog.Kind;
import io.lockstep.fs.kernel.ProcessTree;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.LockHolder;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;

/**
 * Keeps the processes that share a lost exclusive lock, and their descendants, from changing any
 * file (P32). That ends for one process when it closes the descriptor, and for all with an unlock
 * or a new lock through it. Programs clean up under a lock even after an error: SQLite would remove
 * the journal of the next holder. Guarded by its concurrent maps.
 */
final class LockFences {
  private static final LockHolder NOBODY = LockHolder.getDefaultInstance();
  private static final Set<Kind> CHANGES =
      EnumSet.of(
          Kind.WRITE,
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

  private final Journal journal;
  private final MountDescriptors descriptors;
  private final LockSharers sharers;

  /**
   * By handle: the kernel's names for all who have asked for an exclusive lock through it, until
   * they close it. The last of them may have been refused.
   */
  private final Map<Long, Set<Long>> owners = new ConcurrentHashMap<>();

  /** By handle: who has last asked for an exclusive lock through it. */
  private final Map<Long, LockHolder> holders = new ConcurrentHashMap<>();

  /** Those of them that have lost it. */
  private final Map<Long, LockHolder> fenced = new ConcurrentHashMap<>();

  LockFences(Journal journal, Path mountPoint, LongSupplier nowNs) {
    this.journal = journal;
    this.descriptors = new MountDescriptors(mountPoint);
    this.sharers = new LockSharers(descriptors, fenced::containsKey, nowNs);
  }

  /** Hears of the locks that this mount loses, or has lost in a handover. */
  void watch(Vfs vfs) {
    vfs.locks().onExclusiveLost(this::onLost);
    vfs.locks()
        .inherited()
        .forEach((handle, holder) -> {
          change(handle, _ -> holder);
          if (vfs.locks().owesLoss(handle)) {
            onLost(handle);
          }
        });
  }

  void onOpened(long handle, long inode, int thread) {
    sharers.onOpened(handle, inode, thread, hasLostLock(inode));
  }

  private boolean hasLostLock(long inode) {
    return !fenced.isEmpty()
        && fenced.values().stream().anyMatch(holder -> holder.getInode() == inode);
  }

  void onReleased(long handle) {
    sharers.onReleased(handle);
    owners.remove(handle);
    holders.remove(handle);
    fenced.remove(handle);
  }

  void onLost(long handle) {
    change(handle, holder -> holder.toBuilder().setLost(true).build());
    sharers.searchAnew();
  }

  /**
   * @param reported whether an earlier request has reported the loss, so that this one is served
   * @return to be run when the lock is granted. While one process waits for that, others go on.
   */
  Runnable beforeLock(long handle, LockSpec spec, LockAction action, BooleanSupplier reported) {
    if (action == LockAction.UNLOCK) {
      if (fenced.containsKey(handle)) {
        change(handle, _ -> NOBODY);
      }
      return () -> {};
    }
    sharers.onLocking(handle, spec.inode(), spec.pid());
    LockHolder next = action == LockAction.LOCK_WRITE ? holderOf(handle, spec) : NOBODY;
    if (action == LockAction.LOCK_WRITE) {
      owners.computeIfAbsent(handle, _ -> ConcurrentHashMap.newKeySet()).add(spec.owner());
      change(handle, holder -> holder.getLost() ? holder : next);
    }
    return fenced.containsKey(handle) && reported.getAsBoolean()
        ? () -> change(handle, _ -> next)
        : () -> {};
  }

  /**
   * A {@code flock} belongs to the open file: a shell opens it, and lets a child ask for the lock.
   */
  private LockHolder holderOf(long handle, LockSpec spec) {
    LockHolder.Builder holder =
        LockHolder.newBuilder()
            .setInode(spec.inode())
            .setFlock(spec.flock())
            .addThreads(spec.pid());
    if (spec.flock()) {
      holder.addThreads(sharers.opener(handle, spec.pid()));
    }
    return holder.build();
  }

  /** Throws if the request is a change by a fenced process. The locked file has its own rule. */
  void beforeRequest(Kind kind, long inode, KernelRequest request) throws Outcome {
    if (kind == Kind.RELEASE) {
      onReleased(request.handle());
    } else if (kind == Kind.FLUSH) {
      onClosed(request.handle(), inode, request.pid(), request.closingOwner());
    } else if (!fenced.isEmpty() && isChange(kind, request)) {
      // The kernel writes mapped pages back in its own name.
      int thread = request.isMappedWrite() ? sharers.opener(request.handle(), 0) : request.pid();
      List<Integer> lineage = ProcessTree.lineage(thread);
      for (LockHolder holder : fenced.values()) {
        if (holder.getInode() != inode
            && (holder.getThreadsList().contains(thread)
                || lineage.stream().anyMatch(each -> reliesOn(holder, each)))) {
          throw new Outcome(ErrorCode.IO_ERROR, "this process has lost a lock");
        }
      }
    }
  }

  private boolean reliesOn(LockHolder holder, int thread) {
    return holder.getThreadsList().stream().anyMatch(own -> ProcessTree.isSameProcess(thread, own))
        || sharers.shares(thread, holder.getInode());
  }

  private static boolean isChange(Kind kind, KernelRequest request) {
    return kind == Kind.OPEN ? request.truncates() : CHANGES.contains(kind);
  }

  /** The lock of a process ends with its close. A flock or OFD lock lasts until the last one. */
  private void onClosed(long handle, long inode, int thread, long owner) {
    if (hasLostLock(inode)) {
      sharers.onClosed(handle, inode, thread);
    }
    LockHolder holder = holders.getOrDefault(handle, NOBODY);
    Set<Long> asking = owners.get(handle);
    if (asking != null && asking.remove(owner) && asking.isEmpty()) {
      change(handle, _ -> NOBODY);
    } else if (holder.getLost() && descriptors.hasClosed(thread, inode)) {
      List<Integer> closers =
          holder.getThreadsList().stream()
              .filter(own -> ProcessTree.isSameProcess(thread, own))
              .toList();
      change(handle, lost -> without(lost, closers));
    }
  }

  private static LockHolder without(LockHolder holder, List<Integer> threads) {
    List<Integer> left =
        holder.getThreadsList().stream().filter(each -> !threads.contains(each)).toList();
    return holder.toBuilder().clearThreads().addAllThreads(left).build();
  }

  private void change(long handle, UnaryOperator<LockHolder> how) {
    holders.compute(
        handle,
        (_, before) -> {
          LockHolder after = how.apply(before == null ? NOBODY : before);
          boolean exists = after.getInode() != 0;
          fenced.compute(handle, (_, _) -> exists && after.getLost() ? after : null);
          journal.onLockHolder(handle, exists ? after : NOBODY);
          return exists ? after : null;
        });
  }
}
