package io.lockstep.fs.kernel;

import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Owner;
import io.lockstep.wire.posix.Rights;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Knows against which owner the kernel has checked a chmod, chown or the like. The kernel uses the
 * owner that it has, however old, and the request does not name it.
 *
 * <p>Usually the kernel was told only one. After a chown on another mount, it may have either: it
 * takes an answer only when the asking thread runs again, and ignores it if a notice, a write or an
 * unlink came meanwhile. A thread has the new owner once it has asked twice with none of these
 * since the first time. The answer to any change of attributes ends the doubt for all threads.
 *
 * <p>Guarded by the monitor of its doubts.
 */
public final class KernelOwners {
  /** Four million nodes in 11 MiB. */
  private static final int PAGES_MAX = 1 << 15;

  private static final int DOUBTS_MAX = 1024;
  private static final int THREADS_MAX = 64;

  /** The kernel's number for every thread that is outside of the mount's PID namespace. */
  private static final int HIDDEN = 0;

  /** How long a hidden thread may take to run again, as for lent names (P14). */
  private static final long SCHEDULING_NS = TimeUnit.SECONDS.toNanos(2);

  /** The undisturbed answers about a node whose owner is in doubt. */
  private static final class Doubt {
    /** Null before the first answer. */
    @Nullable Attributes told;

    final Set<Integer> askedOnce = new HashSet<>();
    final Set<Integer> askedTwice = new HashSet<>();
  }

  /** What this class needs of the mount. */
  interface Mount {
    Attributes attributes(long node) throws Outcome;

    boolean isOpenToWrite(long node);

    void dropAttributes(long node);

    void pause(long ns);
  }

  private final Map<Long, Doubt> doubts = new LinkedHashMap<>(16, 0.75f, true);
  private final ReportedOwners told;
  private final Mount mount;

  KernelOwners(ReportedOwners told, Mount mount) {
    this.told = told;
    this.mount = mount;
  }

  static KernelOwners of(Vfs vfs, KernelCache kernel, Nodes nodes, LongPredicate known) {
    LongPredicate open = node -> vfs.files().mayBeOpen(nodes.inode(node));
    return new KernelOwners(
        new ReportedOwners(PAGES_MAX, vfs.options().process() <= 1, known, open),
        new Mount() {
          @Override
          public Attributes attributes(long node) throws Outcome {
            return vfs.attributes(nodes.inode(node));
          }

          @Override
          public boolean isOpenToWrite(long node) {
            return open.test(node) && vfs.files().isOpenToWrite(nodes.inode(node));
          }

          @Override
          public void dropAttributes(long node) {
            kernel.dropAttributes(node);
          }

          @Override
          public void pause(long ns) {
            Threads.of(vfs.clock()).pause(ns);
          }
        });
  }

  /** The owner against which the present change of this thread was checked; null = not known. */
  public @Nullable Owner checkedAgainst(int thread, long node) throws Outcome {
    Owner only = told.of(node);
    if (only != null) {
      return only;
    }
    Attributes seen;
    synchronized (doubts) {
      Doubt doubt = doubts.get(node);
      seen = doubt != null && doubt.askedTwice.contains(thread) ? doubt.told : null;
    }
    return seen != null && isAlike(seen, mount.attributes(node)) ? Rights.ownerOf(seen) : null;
  }

  /**
   * The change of this thread is about to fail with ESTALE, after which the kernel looks its path
   * up again. That counts as its first question.
   */
  public void beforeRetry(int thread, long node) {
    boolean counts = thread != HIDDEN || awaitLastAnswer(node);
    dropAttributes(node);
    if (counts) {
      synchronized (doubts) {
        doubt(node).askedOnce.add(thread);
      }
    }
  }

  /** The next question of a hidden thread proves nothing, for it may be that of another. */
  private boolean awaitLastAnswer(long node) {
    Doubt before;
    synchronized (doubts) {
      before = doubts.get(node);
      if (before == null || before.told == null) {
        return false;
      }
    }
    mount.pause(SCHEDULING_NS);
    synchronized (doubts) {
      return before.equals(doubts.get(node));
    }
  }

  /** Sends the kernel a notice, which makes it ignore the answers that are under way. */
  void dropAttributes(long node) {
    forget(node);
    mount.dropAttributes(node);
    forget(node);
  }

  private void forget(long node) {
    synchronized (doubts) {
      doubts.remove(node);
    }
  }

  /** Any answer shows these attributes. Returns false if the owner is in doubt. */
  boolean onTold(long node, Attributes shown) {
    if (told.onTold(node, Rights.ownerOf(shown))) {
      return true;
    }
    synchronized (doubts) {
      doubts.computeIfPresent(
          node, (_, doubt) -> doubt.told == null || isAlike(doubt.told, shown) ? doubt : null);
    }
    return false;
  }

  /** The same for the answer to a lookup or a stat by this thread. */
  boolean onAsked(int thread, long node, Attributes shown) {
    if (onTold(node, shown)) {
      return true;
    }
    if (!mount.isOpenToWrite(node)) {
      synchronized (doubts) {
        Doubt doubt = doubt(node);
        if (doubt.told != null && !isAlike(doubt.told, shown)) {
          return false;
        }
        if (doubt.told != null
            && shown.getType() != FileType.DIRECTORY
            && !shown.equals(doubt.told)) {
          doubt.askedOnce.clear();
        }
        doubt.told = shown;
        if (doubt.askedOnce.contains(thread)) {
          doubt.askedTwice.add(thread);
        } else if (thread != HIDDEN) {
          doubt.askedOnce.add(thread);
        }
      }
    }
    return false;
  }

  /** The same for the answer to a change, which the kernel always takes, under the inode's lock. */
  void onSet(long node, Attributes shown) {
    told.onSettled(node, Rights.ownerOf(shown));
    forget(node);
  }

  private Doubt doubt(long node) {
    Doubt doubt = doubts.get(node);
    if (doubt == null || doubt.askedOnce.size() + doubt.askedTwice.size() > THREADS_MAX) {
      doubt = new Doubt();
      doubts.put(node, doubt);
    }
    if (doubts.size() > DOUBTS_MAX) {
      doubts.remove(doubts.keySet().iterator().next());
    }
    return doubt;
  }

  private static boolean isAlike(Attributes one, Attributes other) {
    return Rights.matches(Rights.ownerOf(one), other)
        && (one.getType() == FileType.DIRECTORY || one.getNlink() == other.getNlink());
  }
}
