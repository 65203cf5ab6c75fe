package io.lockstep.fs.names;

import com.google.protobuf.ByteString;
import io.lockstep.fs.names.LeasedNames.Directory;
import io.lockstep.fs.names.LeasedNames.Listing;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangedEntries;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.ReadDirectoriesReply;
import io.lockstep.wire.message.ReadDirectoryReply;
import org.jspecify.annotations.Nullable;

/**
 * Stores what the master answers to questions, as far as it is still right (P14). An answer is kept
 * only if this mount has changed nothing that it speaks of since the question began.
 *
 * <p>A recall may overtake the answer that grants the lease. It is remembered while a question is
 * open that may have proposed the lease (P4).
 *
 * <p>A notice of changed entries may overtake an answer, too. Of such an answer, only the entries
 * are kept whose files no notice has named.
 *
 * <p>Confined to the lock of its {@link NameCache}, which documents the calls that it passes on.
 */
final class LookupResults {
  private static final int RECALLED_MAX = 10_000;

  /** No count of evicted names equals this, so a listing with it proves no name absent. */
  private static final long INCOMPLETE = -1;

  private final LeasedNames names;
  private final LocalMutations changes;

  /** Answers to questions that began up to this moment are not kept. */
  private long voidUpTo;

  LookupResults(LeasedNames names, LocalMutations changes) {
    this.names = names;
    this.changes = changes;
  }

  PendingLookup askAttributes(long inode, boolean propose) {
    Directory covering = names.covering(inode);
    return covering == null ? begin(0, false, propose) : begin(covering.inode, false, false);
  }

  PendingLookup begin(long directory, boolean propose, boolean find) {
    long moment = changes.next();
    Directory held = names.directory(directory);
    long lease = propose && held == null ? changes.next() : 0;
    long foundLease = find ? changes.next() : 0;
    changes.asked(moment);
    return new PendingLookup(moment, directory, held, lease, foundLease);
  }

  void end(PendingLookup ask) {
    changes.answered(ask.moment);
    if (!changes.isAnyAsked()) {
      names.forgetRecalled();
    }
  }

  void onWalked(PendingLookup ask, ByteString name, @Nullable Attributes found, NamesGrant grant) {
    Directory parent = leased(ask, ask.directory, ask.lease, grant.getAsked());
    if (found != null) {
      noteDirectory(ask, found, grant);
    }
    if (parent != null
        && (found == null
            ? isQuiet(ask.directory, ask)
            : isEntryRight(parent, found.getInode(), ask))) {
      names.put(parent, name, found == null ? CachedEntries.ABSENT : found.getInode());
      if (found != null) {
        noteFile(ask, parent, found, grant.getHeldElsewhere());
      } else {
        parent.onAbsent();
      }
    }
    end(ask);
  }

  void onAttributes(PendingLookup ask, Attributes attributes, NamesGrant grant) {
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
  }

  @Nullable Listing onListed(
      PendingLookup ask,
      @Nullable Listing soFar,
      long cursor,
      ReadDirectoryReply page,
      NamesGrant grant) {
    Directory directory = leased(ask, ask.directory, ask.lease, grant.getAsked());
    Listing listing = store(ask, directory, soFar, cursor, page);
    end(ask);
    return listing;
  }

  void onListedAhead(PendingLookup ask, ReadDirectoriesReply reply) {
    for (ReadDirectoriesReply.Item item : reply.getLeasedList()) {
      long inode = item.getDirectory().getInode();
      Directory directory = leased(ask, inode, ask.foundLease, true);
      if (directory != null && isQuiet(inode, ask)) {
        names.noteOwn(directory, item.getDirectory());
        store(ask, directory, null, 0, item.getPage());
      }
    }
    end(ask);
  }

  private @Nullable Listing store(
      PendingLookup ask,
      @Nullable Directory directory,
      @Nullable Listing soFar,
      long cursor,
      ReadDirectoryReply page) {
    Listing listing = null;
    if (directory != null && changes.isQuietSince(directory.inode, ask.moment)) {
      boolean whole = isQuiet(directory.inode, ask);
      Listing before = cursor == 0 ? Listing.atStart(directory) : soFar;
      long next = cursor;
      for (DirectoryEntry entry : page.getEntriesList()) {
        next = entry.getCursor();
        if (!isEntryRight(directory, entry.getInode(), ask)) {
          continue;
        }
        names.put(directory, entry.getName(), entry.getInode());
        if (entry.getType() == FileType.DIRECTORY) {
          directory.subdirectories.add(entry.getInode());
        } else if (entry.hasAttributes()) {
          noteFile(ask, directory, entry.getAttributes(), false);
        }
      }
      if (names.isLive(directory) && before != null && before.directory == directory) {
        listing = new Listing(directory, whole ? before.evictedBefore : INCOMPLETE, next);
        if (page.getEnd()) {
          directory.entries.onAllStored(listing.evictedBefore);
        }
        directory.unfinished = page.getEnd() ? null : listing;
        directory.listing = whole && cursor == 0 && page.getEnd() ? withoutAttributes(page) : null;
        if (cursor == 0) {
          directory.order = new ListedOrder(directory.inode, page.getParent());
        }
        directory.order.add(page.getEntriesList());
      }
    }
    return listing;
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
  @Nullable Directory leased(PendingLookup ask, long inode, long lease, boolean granted) {
    if (inode == 0 || ask.moment <= voidUpTo) {
      return null;
    }
    if (lease == 0) {
      Directory known = names.directory(inode);
      return known == ask.held ? known : null;
    }
    // A recall may overtake the answer that grants its lease.
    if (!granted || lease <= names.recalled(inode)) {
      return null;
    }
    return names.lease(inode, lease);
  }

  private void noteDirectory(PendingLookup ask, Attributes found, NamesGrant grant) {
    if (found.getType() == FileType.DIRECTORY && ask.foundLease != 0) {
      Directory directory = leased(ask, found.getInode(), ask.foundLease, grant.getFound());
      if (directory != null && isQuiet(found.getInode(), ask)) {
        names.noteOwn(directory, found);
      }
    }
  }

  private void noteFile(
      PendingLookup ask, Directory directory, Attributes attributes, boolean writtenElsewhere) {
    if (attributes.getType() != FileType.DIRECTORY) {
      names.note(directory, attributes, !writtenElsewhere && isQuiet(attributes.getInode(), ask));
    }
  }

  boolean isQuiet(long inode, PendingLookup ask) {
    return changes.isQuietSince(inode, ask.moment) && !changes.isNoticedSince(inode, ask.moment);
  }

  private boolean isEntryRight(Directory directory, long inode, PendingLookup ask) {
    return isQuiet(directory.inode, ask)
        || (changes.isQuietSince(directory.inode, ask.moment) && isQuiet(inode, ask));
  }

  boolean tryForget(long inode, ChangedEntries changed) {
    if (!changes.isQuietSince(inode, Long.MAX_VALUE)) {
      // The order of that change and of this mount's own is unknown.
      return false;
    }
    if (changes.isAnyAsked()) {
      // The notice also counts for the answers that it has overtaken.
      changes.notice(inode);
      changed.getFilesList().forEach(changes::touch);
    }
    changed.getFilesList().forEach(names::forgetAttributes);
    Directory directory = names.directory(inode);
    if (directory != null && !changed.getOnlyWriter()) {
      names.forgetEntries(directory, changed.getNamesList());
    }
    return true;
  }

  void onRecall(long inode, long lease) {
    names.recall(inode, lease);
    if (!changes.isAnyAsked()) {
      names.forgetRecalled();
    } else if (names.recalledCount() > RECALLED_MAX) {
      names.forgetRecalled();
      voidOpenQuestions();
    }
  }

  /** Nothing is kept of the answers to the questions that are open now. */
  void voidOpenQuestions() {
    voidUpTo = changes.now();
  }
}
