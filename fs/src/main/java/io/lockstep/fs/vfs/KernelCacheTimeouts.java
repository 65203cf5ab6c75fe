package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.names.KernelCachedNames;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import java.util.function.LongConsumer;

/**
 * Gives the kernel cache timeouts for attributes and for names of directories (it <i>lends</i>
 * them) while directory leases cover them (P14). See {@code KernelCachedAttributes} and {@link
 * KernelCachedNames} for how each kind ends. Guarded by the lock of its {@link KernelCachedNames},
 * and a volatile field.
 */
public final class KernelCacheTimeouts {
  /** No cached entry lasts longer, counted from when the mount grants it. */
  public static final long CACHED_ENTRY_NS_MAX = Names.LENT_NS + KernelCachedNames.LATE_NS_MAX;

  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(10);

  private final Names names;
  private final Lookups lookups;
  private final Threads threads;
  private final KernelCachedNames lent;
  private volatile IntPredicate exists = _ -> true;

  KernelCacheTimeouts(Names names, Lookups lookups, Threads threads) {
    this.names = names;
    this.lookups = lookups;
    this.threads = threads;
    this.lent = new KernelCachedNames(nowNs());
  }

  private long nowNs() {
    return threads.clock().nowNs();
  }

  /**
   * Sets who drops the lent attributes of an inode. It is called on any thread, and must not wait.
   */
  public void onOutdated(LongConsumer drop) {
    names.onOutdated(drop);
  }

  /**
   * Returns for how many nanoseconds the kernel may keep attributes that a query has just returned;
   * 0 = not at all. If they change before, the listener of {@link #onOutdated} is called.
   */
  public long lend(Attributes shown) {
    long lentNs = lookups.inodes().lend(shown);
    return lentNs > 0 && areCached(shown.getInode()) && names.shortcuts().tryLend() ? lentNs : 0;
  }

  /** Whether attributes with another access control list may have been lent since this query. */
  public boolean hasOtherAcl(Attributes found) {
    Attributes cached = names.attributes(found.getInode());
    return cached != null && !cached.getAccessAcl().equals(found.getAccessAcl());
  }

  private boolean areCached(long directory) {
    for (KernelCachedNames.Name name : lent.in(directory, nowNs())) {
      if (!isCached(name)) {
        return false;
      }
    }
    return true;
  }

  private boolean isCached(KernelCachedNames.Name name) {
    return names.hasEntry(name.place().parent(), name.place().name(), name.inode());
  }

  /**
   * Returns for how many nanoseconds the kernel may keep the name that a lookup has just found; 0 =
   * not at all.
   *
   * @param thread that has asked; 0 = the kernel does not say which
   */
  public long lendName(int thread, long parent, ByteString name, Attributes found) {
    if (thread == 0 || found.getType() != FileType.DIRECTORY || !names.mayLend()) {
      return 0;
    }
    KernelCachedNames.Name entry =
        new KernelCachedNames.Name(new KernelCachedNames.Place(parent, name), found.getInode());
    // The second look finds a recall that came before the cached entry was on record.
    boolean granted =
        isCached(entry)
            && names.shortcuts().tryLend()
            && lent.tryLend(thread, entry, nowNs())
            && isCached(entry);
    return granted ? KernelCachedNames.LENT_NS : 0;
  }

  /** Sets the test for a thread. It returns false only if that has surely exited. */
  public void watchThreads(IntPredicate mayExist) {
    exists = mayExist;
  }

  /** To be called when the kernel looks a name up in this directory. */
  public void onPassed(long directory) {
    lent.onPassed(directory, nowNs());
  }

  /** To be called when a lookup has found a directory, before {@link #lendName}. */
  public void onFound(long parent, ByteString name, long directory) {
    lent.onFound(new KernelCachedNames.Name(new KernelCachedNames.Place(parent, name), directory));
  }

  /** To be called when a thread waits for the answer to a request. */
  public void onQuestion(int thread) {
    lent.onQuestion(thread, nowNs());
  }

  /**
   * To be called before the kernel gets the attributes of an inode that it has asked for. Waits
   * until it has no wrong name in that directory: 150 ms at most, or 2 s more if the thread that
   * got the name lives, and has asked nothing since.
   */
  public void awaitRightNames(long directory) {
    for (KernelCachedNames.Name name : lent.in(directory, nowNs())) {
      while (!isCached(name) && isLent(name) && !isRight(name)) {
        for (int thread : lent.silentThreads()) {
          if (!exists.test(thread)) {
            lent.onExited(thread, nowNs());
          }
        }
        threads.pause(PAUSE_NS);
      }
    }
  }

  private boolean isLent(KernelCachedNames.Name name) {
    return lent.in(name.place().parent(), nowNs()).contains(name);
  }

  private boolean isRight(KernelCachedNames.Name name) {
    try {
      return lookups.lookup(name.place().parent(), name.place().name()).getInode() == name.inode();
    } catch (Outcome _) {
      return false;
    }
  }

  /** This mount has removed a directory, and the kernel forgets its name. */
  public void onRemoved(long parent, ByteString name) {
    lent.onRemoved(new KernelCachedNames.Place(parent, name));
  }

  /** Ends a rename. */
  public interface Rename {
    /**
     * @param moved whether the kernel moves its names now
     */
    void end(boolean moved);
  }

  /** To be called before a rename that the kernel has asked for. */
  public Rename beginRename(
      long parent, ByteString name, long newParent, ByteString newName, RenameMode mode) {
    KernelCachedNames.Move move =
        lent.beginMove(
            new KernelCachedNames.Place(parent, name),
            new KernelCachedNames.Place(newParent, newName),
            mode.exchange());
    return moved -> lent.endMove(move, moved);
  }
}
