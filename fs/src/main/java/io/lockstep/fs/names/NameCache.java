package io.lockstep.fs.names;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import io.lockstep.fs.names.LeasedNames.Directory;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangedEntries;
import io.lockstep.wire.message.MarkRead;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.ReadDirectoriesReply;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.ReleaseNames;
import io.lockstep.wire.message.RenameEntryOrBuilder;
import io.lockstep.wire.message.RenameEntryReply;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Caches the names and attributes that this mount may answer itself, under the directory leases
 * that it holds (P14). Has no clock: {@code Names} checks whether the leases are still valid.
 *
 * <p>A lease on a directory covers its entries, absent names, its own attributes, and the
 * attributes of some children: those that are no directories, have one link or come with their
 * parents, and are not being written by another session.
 *
 * <p>Changes by other sessions cannot make the cache wrong, because the master answers them only
 * after the lease was recalled. Changes by this mount recall nothing, so the cache has to know of
 * all that is under way. A question begins with {@link #ask}, and {@link LookupResults} decides
 * what is kept of its answer. A change begins with {@link #change}, and ends in {@link
 * MutationResults}.
 *
 * <p>Guarded by its own lock.
 */
public final class NameCache {
  /** The answer for a name. {@code attributes} null = there is no such name. */
  public record Found(@Nullable Attributes attributes) {}

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final LeasedNames names;

  @GuardedBy("lock")
  private final KernelCachedAttributes lent = new KernelCachedAttributes();

  @GuardedBy("lock")
  private final LocalMutations changes = new LocalMutations();

  @GuardedBy("lock")
  private final LookupResults lookups;

  @GuardedBy("lock")
  private final MutationResults mutations;

  /**
   * @param sizeBytesMax of heap, for all directories together
   */
  public NameCache(long sizeBytesMax) {
    this.names = new LeasedNames(sizeBytesMax, lent);
    this.lookups = new LookupResults(names, changes);
    this.mutations = new MutationResults(names, changes, lookups);
  }

  // ---- answers

  /** Runs a query that affects neither which directory is evicted, nor which is fetched ahead. */
  public <T> @Nullable T unnoticed(Supplier<@Nullable T> query) {
    noteUses(false);
    try {
      return query.get();
    } finally {
      noteUses(true);
    }
  }

  private void noteUses(boolean on) {
    synchronized (lock) {
      names.noteUses(on);
    }
  }

  /** Whether the name is known to belong to this inode. */
  public boolean hasEntry(long parent, ByteString name, long inode) {
    synchronized (lock) {
      Directory directory = names.directory(parent);
      return directory != null && Objects.equals(directory.entries.get(name), inode);
    }
  }

  /** Null if the master has to be asked. */
  public @Nullable Found lookup(long parent, ByteString name) {
    synchronized (lock) {
      Directory directory = names.directory(parent);
      Long inode = directory == null ? null : directory.entries.get(name);
      if (inode == null) {
        return null;
      }
      if (inode == CachedEntries.ABSENT) {
        return new Found(null);
      }
      Attributes attributes = names.attributes(inode);
      return attributes == null ? null : new Found(attributes);
    }
  }

  /** Null if the master has to be asked. */
  public @Nullable Attributes attributes(long inode) {
    synchronized (lock) {
      return names.attributes(inode);
    }
  }

  /** All entries of the directory, without their attributes. Null if the master has to be asked. */
  public @Nullable ReadDirectoryReply listing(long inode) {
    synchronized (lock) {
      Directory directory = names.directory(inode);
      ReadDirectoryReply kept = directory == null ? null : names.list(directory);
      // A change of the parent whose outcome is not known may have moved it, which changes "..".
      return kept != null && changes.isQuietSince(kept.getParent(), Long.MAX_VALUE) ? kept : null;
    }
  }

  /**
   * Counts a lookup that has to go to the master. Returns the listing to continue if its next page
   * is worth the cost now, else null.
   */
  public LeasedNames.@Nullable Listing onMiss(long parent, ByteString name) {
    synchronized (lock) {
      Directory directory = names.directory(parent);
      if (directory == null || !names.onMiss(directory, name)) {
        return null;
      }
      return directory.unfinished == null
          ? LeasedNames.Listing.atStart(directory)
          : directory.unfinished;
    }
  }

  /** See {@link ListedOrder#filesAround}. Empty unless the file was listed. */
  public List<Long> filesAround(long file, int max) {
    synchronized (lock) {
      return names.filesAround(file, max);
    }
  }

  /** The unlisted directories that a walk meets from this name on. Empty unless it is one. */
  public List<Long> directoriesFrom(long parent, ByteString name, int max) {
    synchronized (lock) {
      return names.directoriesFrom(parent, name, max);
    }
  }

  /** See {@link LeasedNames#walkedNext}. */
  public List<Long> walkedNext(long former, long now) {
    synchronized (lock) {
      return names.walkedNext(former, now);
    }
  }

  /** See {@link LeasedNames#sharingFiles}. */
  public Set<Long> sharingFiles(long directory) {
    synchronized (lock) {
      return names.sharingFiles(directory);
    }
  }

  /** Whether the directory is known to have no entries. */
  public boolean isEmpty(long inode) {
    synchronized (lock) {
      Directory directory = names.directory(inode);
      return directory != null && directory.entries.isEmpty();
    }
  }

  /** The leased directory that the inode is, or that covers it; 0 = none. */
  public long covering(long inode) {
    synchronized (lock) {
      Directory directory = names.covering(inode);
      return directory == null ? 0 : directory.inode;
    }
  }

  public int entries() {
    synchronized (lock) {
      return names.entries();
    }
  }

  // ---- attributes that the kernel keeps

  /** Notes that the kernel gets these attributes to keep. False unless they are the cached ones. */
  public boolean tryLend(Attributes shown) {
    synchronized (lock) {
      boolean cached = shown.equals(names.attributes(shown.getInode()));
      if (cached) {
        lent.lend(shown.getInode());
      }
      return cached;
    }
  }

  /** Outdates what the kernel keeps of the inode, though the cache keeps it. */
  public void takeBack(long inode) {
    synchronized (lock) {
      lent.onForgotten(inode);
    }
  }

  /** Returns when the kernel has dropped all attributes that this cache has lent and forgotten. */
  public void dropOutdated(LongConsumer kernel) {
    Map<Long, Long> outdated;
    synchronized (lock) {
      // They stay outdated until they are dropped, so that a recall meanwhile tells the kernel too.
      outdated = lent.outdated();
    }
    if (outdated.isEmpty()) {
      return;
    }
    outdated.keySet().forEach(kernel::accept);
    synchronized (lock) {
      lent.onDropped(outdated);
    }
  }

  // ---- questions

  /**
   * Begins a question about a directory.
   *
   * @param propose whether a lease on it is wanted, if none is held
   * @param find whether a lease on what is found is wanted
   */
  public PendingLookup ask(long directory, boolean propose, boolean find) {
    synchronized (lock) {
      return lookups.begin(directory, propose, find);
    }
  }

  /** Begins a question for the attributes of an inode, which may be a directory. */
  public PendingLookup askAttributes(long inode, boolean propose) {
    synchronized (lock) {
      return lookups.askAttributes(inode, propose);
    }
  }

  /** Ends a question that was not answered, or whose answer contains nothing to keep. */
  public void onNothing(PendingLookup ask) {
    synchronized (lock) {
      lookups.end(ask);
    }
  }

  /** A name was looked up; null = there is none. */
  public void onWalked(
      PendingLookup ask, ByteString name, @Nullable Attributes found, NamesGrant grant) {
    synchronized (lock) {
      lookups.onWalked(ask, name, found, grant);
    }
  }

  /** The answer to {@link #askAttributes}. */
  public void onAttributes(PendingLookup ask, Attributes attributes, NamesGrant grant) {
    synchronized (lock) {
      lookups.onAttributes(ask, attributes, grant);
    }
  }

  /**
   * A page of a directory was listed. Changes that this mount makes between two pages are stored
   * when they are made.
   *
   * @param soFar what the page before it brought, if there was one
   */
  public LeasedNames.@Nullable Listing onListed(
      PendingLookup ask,
      LeasedNames.@Nullable Listing soFar,
      long cursor,
      ReadDirectoryReply page,
      NamesGrant grant) {
    synchronized (lock) {
      return lookups.onListed(ask, soFar, cursor, page, grant);
    }
  }

  /**
   * Directories were listed ahead, each under the lease that the question proposed on its finds.
   */
  public void onListedAhead(PendingLookup ask, ReadDirectoriesReply reply) {
    synchronized (lock) {
      lookups.onListedAhead(ask, reply);
    }
  }

  // ---- changes of this mount

  /**
   * This mount is about to change these inodes: the directories whose entries change, or the inode
   * whose attributes do.
   *
   * @param make whether a lease on a new directory is wanted
   */
  public PendingMutation change(boolean make, long... inodes) {
    synchronized (lock) {
      return mutations.change(make, inodes);
    }
  }

  /** Whether no other change of its inodes, or of their directory, has met this open one. */
  public boolean isAlone(PendingMutation change, long directory) {
    synchronized (lock) {
      return mutations.isAlone(change, directory);
    }
  }

  /**
   * Forgets the attributes of a file. No answer brings them back while a change of the file or of
   * its directory is open.
   */
  public void uncover(long inode) {
    synchronized (lock) {
      names.removeFile(inode);
    }
  }

  /** The same for the file with this name, if that is cached. */
  public void uncover(long parent, ByteString name) {
    synchronized (lock) {
      Directory directory = names.directory(parent);
      Long inode = directory == null ? null : directory.entries.get(name);
      if (inode != null) {
        names.removeFile(inode);
      }
    }
  }

  /** The change was refused, and has changed nothing. */
  public void onRefused(PendingMutation change) {
    synchronized (lock) {
      mutations.close(change);
    }
  }

  /** The outcome of the change is unknown: nothing is kept of its inodes in this session. */
  public void onUnknown(PendingMutation change) {
    synchronized (lock) {
      mutations.onUnknown(change);
    }
  }

  /** A new inode has got its name, or an existing one a further name. */
  public void onMade(
      PendingMutation change, long parent, ByteString name, Attributes made, NamesGrant grant) {
    synchronized (lock) {
      mutations.onMade(change, parent, name, made, grant);
    }
  }

  /** The same for an inode that the master has yet to make (P18). */
  public void onMadeBehind(
      PendingMutation change, long parent, ByteString name, Attributes made, NamesGrant grant) {
    synchronized (lock) {
      mutations.onMadeBehind(change, parent, name, made, grant);
    }
  }

  /** {@code removed} has lost this name. It contains the attributes after that. */
  public void onRemoved(
      PendingMutation change, long parent, ByteString name, Attributes removed, NamesGrant grant) {
    synchronized (lock) {
      mutations.onRemoved(change, parent, name, removed, grant);
    }
  }

  public void onRenamed(
      PendingMutation change,
      RenameEntryOrBuilder asked,
      RenameEntryReply renamed,
      NamesGrant grant) {
    synchronized (lock) {
      mutations.onRenamed(change, asked, renamed, grant);
    }
  }

  /** An inode was changed, and {@code after} are its new attributes. */
  public void onChanged(PendingMutation change, Attributes after, NamesGrant grant) {
    synchronized (lock) {
      mutations.onChanged(change, after, grant);
    }
  }

  /** The inode was changed, and the answer does not contain its new attributes. */
  public void onChanged(PendingMutation change) {
    synchronized (lock) {
      mutations.onChanged(change);
    }
  }

  /** The inode has changed, so the master has to be asked for its attributes. */
  public void onTouched(long inode) {
    synchronized (lock) {
      mutations.touch(inode);
    }
  }

  /** The master has stored this read of this mount. */
  public void onRead(MarkRead.Read read) {
    synchronized (lock) {
      names.onRead(read);
    }
  }

  // ---- leases

  /**
   * Gives up some expired directories, because no recall announces new access times (P61).
   *
   * @param all whether all that is cached expires now
   */
  public void expire(boolean all) {
    synchronized (lock) {
      if (all) {
        names.expireAll();
      }
      names.expireSome();
    }
  }

  /** Forgets what is known of a directory, and what open questions bring about it. */
  public void distrust(long directory) {
    synchronized (lock) {
      changes.touch(directory);
      names.forget(directory);
    }
  }

  /** Drops what is known of the directory under this lease and older ones. */
  public void onRecall(long inode, long lease) {
    synchronized (lock) {
      lookups.onRecall(inode, lease);
    }
  }

  /**
   * Forgets what another mount has changed in a directory. False if the lease has to be released.
   */
  public boolean tryForget(long directory, ChangedEntries changed) {
    synchronized (lock) {
      return lookups.tryForget(directory, changed);
    }
  }

  /**
   * Drops all leases, and ignores those that open questions bring.
   *
   * @param session whether the session has ended, so that none of its changes is executed any more
   */
  public void clear(boolean session) {
    synchronized (lock) {
      names.clear();
      lookups.voidOpenQuestions();
      if (session) {
        changes.endSession();
        names.endDoubts();
      }
    }
  }

  /** Adds the leases of removed directories to those of {@link #takeReleased}. */
  public void releaseRemoved() {
    synchronized (lock) {
      names.releaseRemoved();
    }
  }

  /** The leases that the cache gave up and the caller has to release. Each is returned once. */
  public List<ReleaseNames.Item> takeReleased() {
    synchronized (lock) {
      return names.takeReleased();
    }
  }
}
