package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.names.LentNames;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * Lends attributes, and names of directories, to the kernel while directory leases cover them
 * (P14). See {@code LentAttributes} and {@link LentNames} for how each kind ends. Immutable.
 */
public final class KernelLoans {
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(10);

  private final Names names;
  private final Lookups lookups;
  private final Threads threads;
  private final LentNames lent;

  /** Not with a successor, which would not know what this process has lent (P17). */
  private final boolean lends;

  KernelLoans(Names names, Lookups lookups, Threads threads, boolean lends) {
    this.names = names;
    this.lookups = lookups;
    this.threads = threads;
    this.lends = lends;
    this.lent = new LentNames(nowNs());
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
    long lentNs = lends ? lookups.inodes().lend(shown) : 0;
    return lentNs > 0 && areCached(shown.getInode()) ? lentNs : 0;
  }

  /** Whether attributes with another access control list may have been lent since this query. */
  public boolean hasOtherAcl(Attributes found) {
    Attributes cached = names.attributes(found.getInode());
    return cached != null && !cached.getAccessAcl().equals(found.getAccessAcl());
  }

  private boolean areCached(long directory) {
    for (LentNames.Name name : lent.in(directory, nowNs())) {
      if (!isCached(name)) {
        return false;
      }
    }
    return true;
  }

  private boolean isCached(LentNames.Name name) {
    return names.hasEntry(name.place().parent(), name.place().name(), name.inode());
  }

  /**
   * Returns for how many nanoseconds the kernel may keep the name that a lookup has just found; 0 =
   * not at all.
   *
   * @param thread that has asked; 0 = the kernel does not say which
   */
  public long lendName(int thread, long parent, ByteString name, Attributes found) {
    if (!lends || thread == 0 || found.getType() != FileType.DIRECTORY || !names.mayLend()) {
      return 0;
    }
    LentNames.Name entry = new LentNames.Name(new LentNames.Place(parent, name), found.getInode());
    // The second look finds a recall that came before the loan was on record.
    boolean granted = isCached(entry) && lent.tryLend(thread, entry, nowNs()) && isCached(entry);
    return granted ? LentNames.LENT_NS : 0;
  }

  /** To be called when a lookup has found a directory, before {@link #lendName}. */
  public void onFound(long parent, ByteString name, long directory) {
    lent.onFound(new LentNames.Name(new LentNames.Place(parent, name), directory));
  }

  /** To be called when a thread waits for the answer to a request. */
  public void onQuestion(int thread) {
    lent.onQuestion(thread, nowNs());
  }

  /**
   * To be called before the kernel gets the attributes of an inode that it has asked for. Waits
   * until it has no wrong name in that directory: 150 ms at most, or 2 s more if the thread that
   * got the name has asked nothing since.
   */
  public void awaitRightNames(long directory) {
    for (LentNames.Name name : lent.in(directory, nowNs())) {
      while (!isCached(name) && isLent(name) && !isRight(name)) {
        threads.pause(PAUSE_NS);
      }
    }
  }

  private boolean isLent(LentNames.Name name) {
    return lent.in(name.place().parent(), nowNs()).contains(name);
  }

  private boolean isRight(LentNames.Name name) {
    try {
      return lookups.lookup(name.place().parent(), name.place().name()).getInode() == name.inode();
    } catch (Outcome e) {
      return false;
    }
  }

  /** This mount has removed a directory, and the kernel forgets its name. */
  public void onRemoved(long parent, ByteString name) {
    lent.onRemoved(new LentNames.Place(parent, name));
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
    LentNames.Move move =
        lent.beginMove(
            new LentNames.Place(parent, name),
            new LentNames.Place(newParent, newName),
            mode.exchange());
    return moved -> lent.endMove(move, moved);
  }
}
