package io.lockstep.fs.names;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.fs.names.LeasedNames.Directory;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.RenameEntryOrBuilder;
import io.lockstep.wire.message.RenameEntryReply;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Stores the state after each change by this mount (P14). If two changes of one directory overlap,
 * that directory is forgotten, because their order is unknown.
 *
 * <p>Confined to the lock of its {@link NameCache}, which documents the calls that it passes on.
 */
final class MutationResults {
  private final LeasedNames names;
  private final LocalMutations changes;
  private final LookupResults lookups;

  MutationResults(LeasedNames names, LocalMutations changes, LookupResults lookups) {
    this.names = names;
    this.changes = changes;
    this.lookups = lookups;
  }

  PendingMutation change(boolean make, long... inodes) {
    PendingLookup ask = lookups.begin(0, false, make);
    Directory[] held = new Directory[inodes.length];
    for (int i = 0; i < inodes.length; i++) {
      held[i] = names.covering(inodes[i]);
      changes.begin(inodes[i]);
    }
    return new PendingMutation(inodes.clone(), held, ask);
  }

  boolean isAlone(PendingMutation change, long directory) {
    boolean alone =
        Arrays.stream(change.inodes).anyMatch(inode -> inode == directory)
            || changes.isQuietSince(directory, change.ask.moment);
    for (long inode : change.inodes) {
      alone &= changes.isAlone(inode, change.ask.moment);
    }
    return alone;
  }

  void onUnknown(PendingMutation change) {
    for (long inode : change.inodes) {
      changes.endUnknown(inode);
      names.forget(inode);
    }
    names.beginDoubt(change.inodes);
    lookups.end(change.ask);
  }

  void onMade(
      PendingMutation change, long parent, ByteString name, Attributes made, NamesGrant grant) {
    // The question ends last: until then, a recall of the new directory is remembered.
    boolean alone = endChange(change);
    boolean covered = touchFound(change, made, grant);
    Directory directory = changed(change, parent, alone);
    if (directory != null) {
      put(directory, name, made, covered);
      if (directory.ownListing != null && !directory.ownListing.tryAdd(name, made)) {
        directory.ownListing = null;
      }
    }
    if (made.getType() == FileType.DIRECTORY && change.ask.foundLease != 0 && covered) {
      noteNew(change, made, grant);
    }
    noteOwn(change, alone, grant);
    lookups.end(change.ask);
  }

  void onMadeBehind(
      PendingMutation change, long parent, ByteString name, Attributes made, NamesGrant grant) {
    onMade(change, parent, name, made, grant);
    // Not for a directory that the master has made: others may have used positions before its
    // lease.
    Directory directory = names.directory(made.getInode());
    if (directory != null && directory.entries.isEmpty()) {
      directory.ownListing = new OwnListing(parent);
    }
  }

  void onRemoved(
      PendingMutation change, long parent, ByteString name, Attributes removed, NamesGrant grant) {
    boolean alone = close(change);
    touch(removed.getInode());
    Directory directory = changed(change, parent, alone);
    if (directory != null) {
      names.put(directory, name, CachedEntries.ABSENT);
      if (directory.ownListing != null) {
        directory.ownListing.remove(name);
      }
    }
    Directory gone = names.directory(removed.getInode());
    if (gone != null && removed.getNlink() == 0) {
      names.onRemoved(gone);
    }
    noteOwn(change, alone, grant);
  }

  void onRenamed(
      PendingMutation change,
      RenameEntryOrBuilder asked,
      RenameEntryReply renamed,
      NamesGrant grant) {
    boolean alone = endChange(change);
    Attributes moved = renamed.getMoved();
    boolean covered = touchFound(change, moved, grant);
    // Only an open question keeps the record that the moved file has changed meanwhile.
    lookups.end(change.ask);
    if (renamed.hasReplaced()) {
      touch(renamed.getReplaced().getInode());
    }
    // Only the master knows which position a renamed entry has. A directory that moves has a new
    // "..".
    dropOwnListings(
        asked.getParent(),
        asked.getNewParent(),
        moved.getInode(),
        renamed.getReplaced().getInode());
    Attributes left = leftBehind(asked, renamed);
    Directory from = changed(change, asked.getParent(), alone);
    if (from != null) {
      names.put(from, asked.getName(), left == null ? CachedEntries.ABSENT : left.getInode());
    }
    Directory to = changed(change, asked.getNewParent(), alone);
    if (to != null) {
      put(to, asked.getNewName(), moved, covered);
    }
    if (from != null && left != null && left.getInode() != moved.getInode()) {
      // Both entries are correct now, so this inode can be stored, without its attributes.
      put(from, asked.getName(), left, false);
    }
    noteOwn(change, alone, grant);
  }

  private void dropOwnListings(long... inodes) {
    for (long inode : inodes) {
      Directory directory = names.directory(inode);
      if (directory != null) {
        directory.ownListing = null;
      }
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

  void onChanged(PendingMutation change, Attributes after, NamesGrant grant) {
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
  }

  void onChanged(PendingMutation change) {
    close(change);
    for (long inode : change.inodes) {
      touch(inode);
    }
  }

  /** Ends a change. True if no other change of its inodes was under way meanwhile. */
  boolean close(PendingMutation change) {
    boolean alone = endChange(change);
    lookups.end(change.ask);
    return alone;
  }

  private boolean endChange(PendingMutation change) {
    boolean alone = true;
    for (long inode : change.inodes) {
      alone &= changes.end(inode, change.ask.moment);
    }
    return alone;
  }

  /** Forgets the attributes of the inode, and ignores what open questions bring about it. */
  void touch(long inode) {
    changes.touch(inode);
    names.forgetAttributes(inode);
  }

  /**
   * Touches the inode that a change has made or moved. True if its attributes in the answer may be
   * kept.
   */
  private boolean touchFound(PendingMutation change, Attributes found, NamesGrant grant) {
    boolean covered = lookups.isQuiet(found.getInode(), change.ask) && !grant.getHeldElsewhere();
    touch(found.getInode());
    return covered;
  }

  /** The directory, if it is leased as it was before the change. */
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
        if (known != null) {
          known.listing = null;
        }
        return known;
      }
    }
    throw Check.unreachable("directory %d was not announced", inode);
  }

  private void put(Directory directory, ByteString name, Attributes child, boolean covered) {
    names.put(directory, name, child.getInode());
    if (child.getType() != FileType.DIRECTORY) {
      names.note(directory, child, covered);
    }
  }

  private void noteNew(PendingMutation change, Attributes made, NamesGrant grant) {
    Directory directory =
        lookups.leased(change.ask, made.getInode(), change.ask.foundLease, grant.getFound());
    if (directory != null) {
      names.noteOwn(directory, made);
      if (grant.getFoundEmpty()) {
        directory.entries.onAllStored(0);
      }
    }
  }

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
}
