package io.lockstep.fs.vfs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.fs.vfs.LeasedNames.Directory;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.ReleaseNames;
import io.lockstep.wire.message.RenameEntryOrBuilder;
import io.lockstep.wire.message.RenameEntryReply;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Caches the names and attributes that this mount may answer itself, under the directory leases
 * that it holds (P14). Has no clock: {@link Names} checks whether the leases are still valid.
 *
 * <p>A lease on a directory covers its entries, absent names, its own attributes, and the
 * attributes of some children: those that are no directories, have one link, and are not being
 * written by another session.
 *
 * <p>Changes by other sessions cannot make the cache wrong, because the master answers them only
 * after the lease was recalled. Changes by this mount recall nothing, so they need two rules. A
 * question begins with {@link #ask}, and its answer is kept only if this mount has changed nothing
 * that it speaks of since. A change begins with {@link #change}, and its end stores the new state.
 * If two changes of one directory overlap, the cache forgets that directory, because their order is
 * unknown.
 *
 * <p>A recall may overtake the answer that grants the lease. The cache remembers the recall while a
 * question is open that may have proposed the lease (P4).
 *
 * <p>Guarded by its own lock.
 */
final class NameCache {
  /** A listing that began at the start of its directory, under one lease. Immutable. */
  static final class Listing {
    private final Directory directory;

    private Listing(Directory directory) {
      this.directory = directory;
    }
  }

  /** The answer for a name. {@code attributes} null = there is no such name. */
  record Found(@Nullable Attributes attributes) {}

  private static final int RECALLED_MAX = 10_000;

  private final NameCacheRules rules;
  private final ReentrantLock lock = new ReentrantLock();

  @GuardedBy("lock")
  private final LeasedNames names;

  @GuardedBy("lock")
  private final LentAttributes lent = new LentAttributes();

  @GuardedBy("lock")
  private final LocalMutations changes = new LocalMutations();

  /** Answers to questions that began up to this moment are not kept. */
  @GuardedBy("lock")
  private long voidUpTo;

  /**
   * @param entriesMax names kept, of all directories together
   */
  NameCache(int entriesMax) {
    this(entriesMax, NameCacheRules.PRODUCTION);
  }

  NameCache(int entriesMax, NameCacheRules rules) {
    this.names = new LeasedNames(entriesMax, lent);
    this.rules = rules;
  }

  NameCacheRules rules() {
    return rules;
  }

  // ---- answers

  /** Whether the name is known to belong to this inode. */
  boolean hasEntry(long parent, ByteString name, long inode) {
    lock.lock();
    try {
      Directory directory = names.directory(parent);
      return directory != null && Objects.equals(names.entry(directory, name), inode);
    } finally {
      lock.unlock();
    }
  }

  /** Null if the master has to be asked. */
  @Nullable Found lookup(long parent, ByteString name) {
    lock.lock();
    try {
      Directory directory = names.directory(parent);
      Long inode = directory == null ? null : names.entry(directory, name);
      if (inode == null) {
        return null;
      }
      if (inode == LeasedNames.ABSENT) {
        return new Found(null);
      }
      Attributes attributes = names.attributes(inode);
      return attributes == null ? null : new Found(attributes);
    } finally {
      lock.unlock();
    }
  }

  /** Null if the master has to be asked. */
  @Nullable Attributes attributes(long inode) {
    lock.lock();
    try {
      return names.attributes(inode);
    } finally {
      lock.unlock();
    }
  }

  /** All entries of the directory, without their attributes. Null if the master has to be asked. */
  @Nullable ReadDirectoryReply listing(long inode) {
    lock.lock();
    try {
      Directory directory = names.directory(inode);
      ReadDirectoryReply kept = directory == null ? null : directory.listing;
      // A change of the parent whose outcome is not known may have moved it, which changes "..".
      return kept != null && changes.isQuietSince(kept.getParent(), Long.MAX_VALUE) ? kept : null;
    } finally {
      lock.unlock();
    }
  }

  /** Counts a lookup that has to go to the master. True if a listing is worth its cost now. */
  boolean onMiss(long parent, ByteString name) {
    lock.lock();
    try {
      Directory directory = names.directory(parent);
      return directory != null && names.onMiss(directory, name);
    } finally {
      lock.unlock();
    }
  }

  /** See {@link LeasedNames#below}. */
  List<Long> below(long top, int max) {
    lock.lock();
    try {
      return names.below(top, max);
    } finally {
      lock.unlock();
    }
  }

  /** Whether the directory is known to have no entries. */
  boolean isEmpty(long inode) {
    lock.lock();
    try {
      Directory directory = names.directory(inode);
      return directory != null && directory.isEmpty();
    } finally {
      lock.unlock();
    }
  }

  /** The leased directory that the inode is, or that covers it; 0 = none. */
  long covering(long inode) {
    lock.lock();
    try {
      Directory directory = names.covering(inode);
      return directory == null ? 0 : directory.inode;
    } finally {
      lock.unlock();
    }
  }

  int entries() {
    lock.lock();
    try {
      return names.entries();
    } finally {
      lock.unlock();
    }
  }

  // ---- attributes that the kernel keeps

  /** Notes that the kernel gets these attributes to keep. False unless they are the cached ones. */
  boolean tryLend(Attributes shown) {
    lock.lock();
    try {
      boolean cached = shown.equals(names.attributes(shown.getInode()));
      if (cached) {
        lent.lend(shown.getInode());
      }
      return cached;
    } finally {
      lock.unlock();
    }
  }

  /** Outdates what the kernel keeps of the inode, though the cache keeps it. */
  void takeBack(long inode) {
    lock.lock();
    try {
      lent.onForgotten(inode);
    } finally {
      lock.unlock();
    }
  }

  /** Returns when the kernel has dropped all attributes that this cache has lent and forgotten. */
  void dropOutdated(LongConsumer kernel) {
    Map<Long, Long> outdated;
    lock.lock();
    try {
      outdated = lent.outdated();
      if (!rules.staysOutdatedUntilDropped()) {
        lent.onDropped(outdated);
      }
    } finally {
      lock.unlock();
    }
    if (outdated.isEmpty()) {
      return;
    }
    outdated.keySet().forEach(kernel::accept);
    lock.lock();
    try {
      lent.onDropped(outdated);
    } finally {
      lock.unlock();
    }
  }

  // ---- questions

  /**
   * Begins a question about a directory.
   *
   * @param propose whether a lease on it is wanted, if none is held
   * @param find whether a lease on what is found is wanted
   */
  PendingLookup ask(long directory, boolean propose, boolean find) {
    lock.lock();
    try {
      return begin(directory, propose, find);
    } finally {
      lock.unlock();
    }
  }

  /** Begins a question for the attributes of an inode, which may be a directory. */
  PendingLookup askAttributes(long inode, boolean propose) {
    lock.lock();
    try {
      Directory covering = names.covering(inode);
      return covering == null ? begin(0, false, propose) : begin(covering.inode, false, false);
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private PendingLookup begin(long directory, boolean propose, boolean find) {
    long moment = changes.next();
    Directory held = names.directory(directory);
    long lease = propose && held == null ? changes.next() : 0;
    long foundLease = find ? changes.next() : 0;
    changes.asked(moment);
    return new PendingLookup(moment, directory, held, lease, foundLease);
  }

  @GuardedBy("lock")
  private void end(PendingLookup ask) {
    changes.answered(ask.moment);
    if (!changes.isAnyAsked()) {
      names.forgetRecalled();
    }
  }

  /** Ends a question that was not answered, or whose answer contains nothing to keep. */
  void onNothing(PendingLookup ask) {
    lock.lock();
    try {
      end(ask);
    } finally {
      lock.unlock();
    }
  }

  /** A name was looked up; null = there is none. */
  void onWalked(PendingLookup ask, ByteString name, @Nullable Attributes found, NamesGrant grant) {
    lock.lock();
    try {
      Directory parent = leased(ask, ask.directory, ask.lease, grant.getAsked());
      if (found != null) {
        noteDirectory(ask, found, grant);
      }
      if (parent != null && isQuiet(ask.directory, ask)) {
        names.put(parent, name, found == null ? LeasedNames.ABSENT : found.getInode());
        if (found != null) {
          noteFile(ask, parent, found, grant.getHeldElsewhere());
        }
      }
      end(ask);
    } finally {
      lock.unlock();
    }
  }

  /** The answer to {@link #askAttributes}. */
  void onAttributes(PendingLookup ask, Attributes attributes, NamesGrant grant) {
    lock.lock();
    try {
      long inode = attributes.getInode();
      noteDirectory(ask, attributes, grant);
      Directory held = leased(ask, ask.directory, 0, false);
      if (held != null && names.covering(inode) == held) {
        if (held.inode != inode) {
          noteFile(ask, held, attributes, grant.getHeldElsewhere());
        } else if (isQuiet(inode, ask)) {
          names.noteOwn(held, attributes);
        }
      }
      end(ask);
    } finally {
      lock.unlock();
    }
  }

  /**
   * A page of a directory was listed. Changes that this mount makes between two pages are stored
   * when they are made.
   *
   * @param soFar what the page before it brought, if there was one
   */
  @Nullable Listing onListed(
      PendingLookup ask,
      @Nullable Listing soFar,
      long cursor,
      ReadDirectoryReply page,
      NamesGrant grant) {
    lock.lock();
    try {
      Directory directory = leased(ask, ask.directory, ask.lease, grant.getAsked());
      Listing listing = null;
      if (directory != null && isQuiet(ask.directory, ask)) {
        for (DirectoryEntry entry : page.getEntriesList()) {
          names.put(directory, entry.getName(), entry.getInode());
          if (entry.getType() == FileType.DIRECTORY) {
            directory.subdirectories.add(entry.getInode());
          } else if (entry.hasAttributes()) {
            noteFile(ask, directory, entry.getAttributes(), false);
          }
        }
        boolean first = cursor == 0;
        boolean follows = soFar != null && soFar.directory == directory;
        if (names.isLive(directory) && (first || follows)) {
          listing = first ? new Listing(directory) : soFar;
          directory.complete |= page.getEnd();
          directory.listing = first && page.getEnd() ? withoutAttributes(page) : null;
        }
      }
      end(ask);
      return listing;
    } finally {
      lock.unlock();
    }
  }

  private static ReadDirectoryReply withoutAttributes(ReadDirectoryReply page) {
    ReadDirectoryReply.Builder bare = page.toBuilder();
    bare.getEntriesBuilderList().forEach(DirectoryEntry.Builder::clearAttributes);
    return bare.build();
  }

  /**
   * The directory, if what was answered may be kept under its lease.
   *
   * @param lease that was proposed for it; 0 = it was held when the question began
   */
  @GuardedBy("lock")
  private @Nullable Directory leased(PendingLookup ask, long inode, long lease, boolean granted) {
    if (inode == 0 || ask.moment <= voidUpTo) {
      return null;
    }
    if (lease == 0) {
      Directory known = names.directory(inode);
      return known == ask.held ? known : null;
    }
    if (!granted || rules.isRecalled(lease, names.recalled(inode))) {
      return null;
    }
    return names.lease(inode, lease);
  }

  @GuardedBy("lock")
  private void noteDirectory(PendingLookup ask, Attributes found, NamesGrant grant) {
    if (found.getType() == FileType.DIRECTORY && ask.foundLease != 0) {
      Directory directory = leased(ask, found.getInode(), ask.foundLease, grant.getFound());
      if (directory != null && isQuiet(found.getInode(), ask)) {
        names.noteOwn(directory, found);
      }
    }
  }

  @GuardedBy("lock")
  private void noteFile(
      PendingLookup ask, Directory directory, Attributes attributes, boolean writtenElsewhere) {
    if (attributes.getType() != FileType.DIRECTORY) {
      names.note(directory, attributes, !writtenElsewhere && isQuiet(attributes.getInode(), ask));
    }
  }

  @GuardedBy("lock")
  private boolean isQuiet(long inode, PendingLookup ask) {
    return changes.isQuietSince(inode, ask.moment);
  }

  // ---- changes of this mount

  /**
   * This mount is about to change these inodes: the directories whose entries change, or the inode
   * whose attributes do.
   *
   * @param make whether a lease on a new directory is wanted
   */
  PendingMutation change(boolean make, long... inodes) {
    lock.lock();
    try {
      PendingLookup ask = begin(0, false, make);
      Directory[] held = new Directory[inodes.length];
      for (int i = 0; i < inodes.length; i++) {
        held[i] = names.covering(inodes[i]);
        changes.begin(inodes[i]);
      }
      return new PendingMutation(inodes.clone(), held, ask);
    } finally {
      lock.unlock();
    }
  }

  /** Whether no other change of its inodes, or of their directory, has met this open one. */
  boolean isAlone(PendingMutation change, long directory) {
    lock.lock();
    try {
      boolean alone =
          change.inodes[0] == directory || changes.isQuietSince(directory, change.ask.moment);
      for (long inode : change.inodes) {
        alone &= changes.isAlone(inode, change.ask.moment);
      }
      return alone;
    } finally {
      lock.unlock();
    }
  }

  /** The change was refused, and has changed nothing. */
  void onRefused(PendingMutation change) {
    lock.lock();
    try {
      close(change);
    } finally {
      lock.unlock();
    }
  }

  /** The outcome of the change is unknown: nothing is kept of its inodes in this session. */
  void onUnknown(PendingMutation change) {
    lock.lock();
    try {
      for (long inode : change.inodes) {
        changes.endUnknown(inode);
        names.forget(inode);
      }
      end(change.ask);
    } finally {
      lock.unlock();
    }
  }

  /** A new inode has got its name, or an existing one a further name. */
  void onMade(
      PendingMutation change, long parent, ByteString name, Attributes made, NamesGrant grant) {
    lock.lock();
    try {
      // The question ends last: until then, a recall of the new directory is remembered.
      boolean alone = endChange(change);
      boolean covered = touchFound(change, made, grant);
      Directory directory = changed(change, parent, alone);
      if (directory != null) {
        put(directory, name, made, covered);
      }
      if (made.getType() == FileType.DIRECTORY && change.ask.foundLease != 0 && covered) {
        noteNew(change, made, grant);
      }
      noteOwn(change, alone, grant);
      end(change.ask);
    } finally {
      lock.unlock();
    }
  }

  /** {@code removed} has lost this name. It contains the attributes after that. */
  void onRemoved(
      PendingMutation change, long parent, ByteString name, Attributes removed, NamesGrant grant) {
    lock.lock();
    try {
      boolean alone = close(change);
      touch(removed.getInode());
      Directory directory = changed(change, parent, alone);
      if (directory != null) {
        names.put(directory, name, LeasedNames.ABSENT);
      }
      Directory gone = names.directory(removed.getInode());
      if (gone != null && removed.getNlink() == 0) {
        names.onRemoved(gone);
      }
      noteOwn(change, alone, grant);
    } finally {
      lock.unlock();
    }
  }

  void onRenamed(
      PendingMutation change,
      RenameEntryOrBuilder asked,
      RenameEntryReply renamed,
      NamesGrant grant) {
    lock.lock();
    try {
      boolean alone = close(change);
      Attributes moved = renamed.getMoved();
      boolean covered = touchFound(change, moved, grant);
      if (renamed.hasReplaced()) {
        touch(renamed.getReplaced().getInode());
      }
      Attributes left = leftBehind(asked, renamed);
      Directory from = changed(change, asked.getParent(), alone);
      if (from != null) {
        names.put(from, asked.getName(), left == null ? LeasedNames.ABSENT : left.getInode());
      }
      Directory to = changed(change, asked.getNewParent(), alone);
      if (to != null) {
        put(to, asked.getNewName(), moved, covered);
      }
      if (from != null && left != null && left.getInode() != moved.getInode()) {
        // Both entries are correct now, so this inode can be stored. Its attributes have to be
        // asked.
        put(from, asked.getName(), left, false);
      }
      noteOwn(change, alone, grant);
    } finally {
      lock.unlock();
    }
  }

  /** What has the old name after a rename; null = nothing. */
  private static @Nullable Attributes leftBehind(
      RenameEntryOrBuilder asked, RenameEntryReply renamed) {
    boolean twoLinks =
        renamed.hasReplaced() && renamed.getReplaced().getInode() == renamed.getMoved().getInode();
    if (asked.getExchange() || twoLinks) {
      // Of two links of one file, rename(2) leaves both where they are.
      return renamed.getReplaced();
    }
    return renamed.hasWhiteout() ? renamed.getWhiteout() : null;
  }

  /** An inode was changed, and {@code after} are its new attributes. */
  void onChanged(PendingMutation change, Attributes after, NamesGrant grant) {
    lock.lock();
    try {
      boolean alone = close(change);
      touch(after.getInode());
      Directory covering = names.covering(after.getInode());
      if (!alone || covering == null || covering != change.held[0]) {
        return;
      }
      if (after.getType() == FileType.DIRECTORY) {
        names.noteOwn(covering, after);
      } else {
        names.note(covering, after, !grant.getHeldElsewhere());
      }
    } finally {
      lock.unlock();
    }
  }

  /** The inode was changed, and the answer does not contain its new attributes. */
  void onChanged(PendingMutation change) {
    lock.lock();
    try {
      close(change);
      touch(change.inodes[0]);
    } finally {
      lock.unlock();
    }
  }

  /** The inode has changed, so the master has to be asked for its attributes. */
  void onTouched(long inode) {
    lock.lock();
    try {
      touch(inode);
    } finally {
      lock.unlock();
    }
  }

  /** Ends a change. True if no other change of its inodes was under way meanwhile. */
  @GuardedBy("lock")
  private boolean close(PendingMutation change) {
    boolean alone = endChange(change);
    end(change.ask);
    return alone;
  }

  @GuardedBy("lock")
  private boolean endChange(PendingMutation change) {
    boolean alone = true;
    for (long inode : change.inodes) {
      alone &= changes.end(inode, change.ask.moment);
    }
    return alone;
  }

  /** Forgets the attributes of the inode, and ignores what open questions bring about it. */
  @GuardedBy("lock")
  private void touch(long inode) {
    changes.touch(inode);
    names.forgetAttributes(inode);
  }

  /**
   * Touches the inode that a change has made or moved. True if its attributes in the answer may be
   * kept.
   */
  @GuardedBy("lock")
  private boolean touchFound(PendingMutation change, Attributes found, NamesGrant grant) {
    boolean covered = isQuiet(found.getInode(), change.ask) && !grant.getHeldElsewhere();
    touch(found.getInode());
    return covered;
  }

  /** The directory, if it is leased as it was before the change. */
  @GuardedBy("lock")
  private @Nullable Directory changed(PendingMutation change, long inode, boolean alone) {
    for (int i = 0; i < change.inodes.length; i++) {
      if (change.inodes[i] == inode) {
        Directory known = names.directory(inode);
        if (known != null && (!alone || known != change.held[i])) {
          // Leased during the change, or changed twice at once: the entries may be from before or
          // after.
          names.forget(inode);
          return null;
        }
        if (known != null && rules.changeEndsListing()) {
          known.listing = null;
        }
        return known;
      }
    }
    throw Check.unreachable("directory %d was not announced", inode);
  }

  @GuardedBy("lock")
  private void put(Directory directory, ByteString name, Attributes child, boolean covered) {
    names.put(directory, name, child.getInode());
    if (child.getType() != FileType.DIRECTORY) {
      names.note(directory, child, covered);
    }
  }

  @GuardedBy("lock")
  private void noteNew(PendingMutation change, Attributes made, NamesGrant grant) {
    Directory directory =
        leased(change.ask, made.getInode(), change.ask.foundLease, grant.getFound());
    if (directory != null) {
      names.noteOwn(directory, made);
      directory.complete |= grant.getFoundEmpty();
    }
  }

  @GuardedBy("lock")
  private void noteOwn(PendingMutation change, boolean alone, NamesGrant grant) {
    for (int i = 0; i < change.inodes.length; i++) {
      Directory known = names.directory(change.inodes[i]);
      if (known != null) {
        names.noteOwn(known, null);
        for (Attributes own : grant.getDirectoriesList()) {
          if (own.getInode() == known.inode && known == change.held[i] && alone) {
            names.noteOwn(known, own);
          }
        }
      }
    }
  }

  // ---- leases

  /** Forgets what is known of a directory, and what open questions bring about it. */
  void distrust(long directory) {
    lock.lock();
    try {
      changes.touch(directory);
      names.forget(directory);
    } finally {
      lock.unlock();
    }
  }

  /** Drops what is known of the directory under this lease and older ones. */
  void onRecall(long inode, long lease) {
    lock.lock();
    try {
      names.recall(inode, lease);
      if (!changes.isAnyAsked()) {
        names.forgetRecalled();
      } else if (names.recalledCount() > RECALLED_MAX) {
        names.forgetRecalled();
        voidUpTo = changes.now();
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Drops all leases, and ignores those that open questions bring.
   *
   * @param session whether the session has ended, so that none of its changes is executed any more
   */
  void clear(boolean session) {
    lock.lock();
    try {
      names.clear();
      voidUpTo = changes.now();
      if (session) {
        changes.endSession();
      }
    } finally {
      lock.unlock();
    }
  }

  /** Adds the leases of removed directories to those of {@link #takeReleased}. */
  void releaseRemoved() {
    lock.lock();
    try {
      names.releaseRemoved();
    } finally {
      lock.unlock();
    }
  }

  /** The leases that the cache gave up and the caller has to release. Each is returned once. */
  List<ReleaseNames.Item> takeReleased() {
    lock.lock();
    try {
      return names.takeReleased();
    } finally {
      lock.unlock();
    }
  }
}
