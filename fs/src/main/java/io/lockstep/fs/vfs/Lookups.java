package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.LastKnown;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.calls.OperationLog.Kind;
import io.lockstep.fs.names.CachedEntries;
import io.lockstep.fs.names.LeasedNames;
import io.lockstep.fs.names.NameCache;
import io.lockstep.fs.names.PendingLookup;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ReadDirectory;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Walk;
import io.lockstep.wire.posix.EntryNames;
import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Looks up names and attributes: in the cache if a directory lease covers them, else at the master,
 * which may grant new leases with its answer. Attributes come through {@link InodeAttributes}. What
 * is in a snapshot comes from the {@link SnapshotTree}. Immutable.
 */
final class Lookups {
  /** A page of a directory, and the state of the listing after it. */
  record Page(ReadDirectoryReply entries, LeasedNames.@Nullable Listing listing) {}

  /** What df, umount and probes ask of the top directory. They must work without a master. */
  private static final Set<Kind> LOOKS = EnumSet.of(Kind.GETATTR, Kind.GETXATTR, Kind.OPENDIR);

  private final long top;
  private final LastKnown<Attributes> lastTop;
  private final MasterCalls master;
  private final InodeAttributes inodes;
  private final Names names;
  private final SnapshotTree snapshots;
  private final DirectoriesAhead ahead;

  Lookups(MasterCalls master, Contents contents, Names names, long root) {
    this.master = master;
    this.top = root;
    this.lastTop = new LastKnown<>(master);
    this.inodes = new InodeAttributes(master, contents, names);
    this.names = names;
    this.ahead = new DirectoriesAhead(master, contents, names);
    this.snapshots = new SnapshotTree(master, contents, root);
  }

  InodeAttributes inodes() {
    return inodes;
  }

  SnapshotTree snapshots() {
    return snapshots;
  }

  /** Waits until the master has the changes that this mount has answered itself (P18). */
  void awaitChanges() throws Outcome {
    master.awaitChanges(false);
  }

  static void checkName(ByteString name) throws Outcome {
    if (name.size() > Limits.NAME_BYTES_MAX) {
      throw new Outcome(ErrorCode.NAME_TOO_LONG, "name of " + name.size() + " bytes");
    }
  }

  Attributes lookup(long parent, ByteString name) throws Outcome {
    if (snapshots.contains(parent, name)) {
      return snapshots.lookup(parent, name);
    }
    if (EntryNames.isSpecial(name)) {
      // The cache does not keep "." and "..".
      return walk(parent, name);
    }
    Attributes shown = cached(parent, name);
    if (shown == null && ahead.tryFetch(parent, name)) {
      shown = cached(parent, name);
    }
    LeasedNames.Listing listing = shown == null ? names.cache().onMiss(parent, name) : null;
    if (listing != null) {
      // A program that has asked for some names will ask for more, as git status and make do.
      list(parent, listing.cursor, listing);
      shown = cached(parent, name);
    }
    shown = shown == null ? walk(parent, name) : shown;
    names.inUse().onFound(parent, master.clock().nowNs());
    return shown;
  }

  /** As {@link #lookup}, without a message. Null if the name is absent, or not cached. */
  @Nullable Attributes peek(long parent, ByteString name) {
    if (snapshots.contains(parent, name)) {
      return snapshots.peek(parent, name);
    }
    NameCache.Found known = cachedEntry(parent, name);
    return known == null ? null : known.attributes();
  }

  /** Null if the master has to be asked. */
  NameCache.@Nullable Found cachedEntry(long parent, ByteString name) {
    NameCache.Found known = names.lookup(parent, name);
    if (known == null || known.attributes() == null) {
      return known;
    }
    Attributes shown = inodes.cached(known.attributes().getInode());
    return shown == null ? null : new NameCache.Found(shown);
  }

  /** Null if the master has to be asked. */
  @Nullable Attributes cachedAttributes(long inode) {
    return inodes.cached(inode);
  }

  /** Null if the master has to be asked. */
  private @Nullable Attributes cached(long parent, ByteString name) throws Outcome {
    NameCache.Found known = cachedEntry(parent, name);
    if (known != null && known.attributes() == null) {
      throw new Outcome(ErrorCode.NOT_FOUND, "no such name");
    }
    return known == null ? null : known.attributes();
  }

  private Attributes walk(long parent, ByteString name) throws Outcome {
    return inodes.ask(() -> askName(parent, name));
  }

  private Attributes askName(long parent, ByteString name) throws Outcome {
    boolean special = EntryNames.isSpecial(name);
    PendingLookup ask = names.ask(special ? 0 : parent, !special);
    Walk.Builder walk = Walk.newBuilder().setInode(parent).addNames(name);
    Reply reply = names.send(master, ask, Request.newBuilder().setWalk(walk));
    boolean found = Replies.isOk(reply) && reply.getWalk().getFoundCount() == 1;
    boolean absent = Replies.code(reply) == ErrorCode.NOT_FOUND;
    if (!special && (found || absent)) {
      Attributes attributes = found ? reply.getWalk().getFound(0) : null;
      names.cache().onWalked(ask, name, attributes, reply.getNames());
      names.release();
    } else {
      names.cache().onNothing(ask);
    }
    Replies.orThrow(reply);
    if (!found) {
      throw new Outcome(ErrorCode.NOT_FOUND, "no such name");
    }
    if (reply.getWalk().getFound(0).getType() == FileType.REGULAR) {
      names.inUse().onFileFetched(parent, master.clock().nowNs());
    }
    return reply.getWalk().getFound(0);
  }

  Attributes attributes(long inode) throws Outcome {
    return inode == top && OperationLog.serves(LOOKS)
        ? lastTop.ask(() -> current(inode))
        : onSeen(current(inode));
  }

  /** Notes the newest attributes of an inode, and returns them. */
  Attributes onSeen(Attributes seen) {
    return seen.getInode() == top ? lastTop.keep(seen) : seen;
  }

  private Attributes current(long inode) throws Outcome {
    return SnapshotTree.contains(inode) ? snapshots.attributes(inode) : inodes.get(inode);
  }

  /** The first page of a directory. It comes from the cache if no attributes are needed. */
  Page listFromStart(long inode, boolean withAttributes) throws Outcome {
    ReadDirectoryReply kept = withAttributes ? null : names.listing(inode);
    ahead.onListing(inode, kept != null);
    names.inUse().onListed(inode, master.clock().nowNs());
    return kept == null ? list(inode, 0, null) : new Page(kept, null);
  }

  /**
   * The entries behind {@code cursor}, with attributes, so that {@code ls -l} does not need a
   * message for each entry.
   */
  Page list(long inode, long cursor, LeasedNames.@Nullable Listing soFar) throws Outcome {
    if (SnapshotTree.contains(inode)) {
      return new Page(snapshots.list(inode, cursor, CachedEntries.PAGE_ENTRIES_MAX), null);
    }
    PendingLookup ask = names.ask(inode, false);
    ReadDirectory.Builder read =
        ReadDirectory.newBuilder()
            .setInode(inode)
            .setCursor(cursor)
            .setEntriesMax(CachedEntries.PAGE_ENTRIES_MAX)
            .setWithAttributes(true);
    Reply reply = names.send(master, ask, Request.newBuilder().setReadDirectory(read));
    if (!Replies.isOk(reply)) {
      names.cache().onNothing(ask);
      Replies.orThrow(reply);
    }
    ReadDirectoryReply page = reply.getReadDirectory();
    LeasedNames.Listing listing =
        names.cache().onListed(ask, soFar, cursor, page, reply.getNames());
    names.release();
    return new Page(page, listing);
  }
}
