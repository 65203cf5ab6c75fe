package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Pool;
import io.lockstep.fs.handles.HandleTable;
import io.lockstep.fs.names.LeasedNames;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ReadDirectoryReply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lists open directories, by handle. The cursor of an entry says where the listing continues after
 * it, and stays valid while others change the directory. 0 is the start, 1 and 2 are behind "." and
 * "..", and higher ones are the master's own cursors plus 2. Immutable.
 */
public final class Directories {
  private static final ByteString SELF = ByteString.copyFromUtf8(".");
  private static final ByteString PARENT = ByteString.copyFromUtf8("..");
  private static final long BEHIND_DOTS = 2;

  /** The heap that a page or an entry takes, beside what is in its message. */
  private static final int OVERHEAD_BYTES = 350;

  /** Takes the entries of a directory one by one. */
  public interface Sink {
    /**
     * One entry.
     *
     * @param next the cursor behind it
     * @param attributes of the entry if they were asked for and are known, else the default
     *     instance
     * @return false if the entry did not fit: the listing stops before it
     */
    boolean onEntry(ByteString name, long inode, FileType type, long next, Attributes attributes);
  }

  /** The entries that one message brought. They follow {@code start}, a cursor of the master. */
  private record Page(
      long start,
      List<DirectoryEntry> entries,
      boolean end,
      long parent,
      LeasedNames.@Nullable Listing listing) {
    /** The index of the entry behind {@code cursor}, or -1 if this page does not know. */
    int indexBehind(long cursor) {
      if (cursor == start) {
        return 0;
      }
      for (int i = 0; i < entries.size(); i++) {
        if (entries.get(i).getCursor() == cursor) {
          return i + 1 < entries.size() || end ? i + 1 : -1;
        }
      }
      return -1;
    }
  }

  private record OpenDirectory(long handle, long inode) {}

  private final Lookups lookups;
  private final long root;

  /** The inode of each handle. */
  private final HandleTable<Long> handles;

  /** A page is replaced as a whole, so two listings at the same time only cost more messages. */
  private final RecentPages<Page> pages = new RecentPages<>(Pool.LISTED_PAGES.capacity());

  Directories(Lookups lookups, VfsOptions options) {
    this.lookups = lookups;
    this.root = options.root();
    this.handles =
        new HandleTable<>(options.process(), options.handlesMax(), Pool.OPEN_DIRECTORIES);
  }

  public long open(long inode) throws Outcome {
    return open(inode, 0);
  }

  /** The same, and the handle counts in the share of this uid. */
  public long open(long inode, int user) throws Outcome {
    handles.reserve(user);
    return handles.add(inode, user);
  }

  /**
   * Opens a directory for this uid, under the handle that an earlier process of the mount gave it
   * (P17). No limit refuses it.
   */
  public void inherit(long handle, long inode, int user) {
    handles.inherit(handle, inode, user);
  }

  /** The uid in whose share the handle counts. */
  public int user(long handle) {
    return handles.user(handle);
  }

  public void release(long handle) throws Outcome {
    handles.remove(handle);
    pages.remove(handle);
  }

  /** Gives the entries behind {@code cursor} to the sink until it is full or none is left. */
  public void read(long handle, long cursor, boolean withAttributes, Sink sink) throws Outcome {
    OpenDirectory directory = new OpenDirectory(handle, handles.get(handle));
    if (cursor < 0) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "cursor " + cursor);
    }
    if (withAttributes) {
      // Those of a subdirectory depend on the changes in it.
      lookups.awaitChanges();
    }
    // A listing from the start does not use the last page, which may be old.
    Page page = cursor == 0 ? null : pages.find(handle);
    boolean fetchedEarlier = page != null;
    InodeAttributes.Moment asked = lookups.inodes().now();
    long at = Math.max(0, cursor - BEHIND_DOTS);
    if (page == null && at > 0) {
      page = fetch(directory, at, null);
    } else if (page == null) {
      page = keep(directory, 0, lookups.listFromStart(directory.inode, withAttributes));
    }
    if (!dots(directory, page, cursor, sink)) {
      return;
    }
    while (true) {
      int index = page.indexBehind(at);
      if (index < 0) {
        page = fetch(directory, at, page);
        fetchedEarlier = false;
        index = 0;
      }
      for (; index < page.entries.size(); index++) {
        DirectoryEntry entry = page.entries.get(index);
        Attributes shown = null;
        if (withAttributes && entry.hasAttributes()) {
          shown =
              fetchedEarlier
                  ? lookups.cachedAttributes(entry.getInode())
                  : asked.tryShow(entry.getAttributes());
        }
        if (!offer(entry, shown, sink)) {
          return;
        }
        at = entry.getCursor();
      }
      if (page.end) {
        return;
      }
    }
  }

  private boolean dots(OpenDirectory directory, Page page, long cursor, Sink sink) {
    Attributes none = Attributes.getDefaultInstance();
    if (cursor < 1 && !sink.onEntry(SELF, directory.inode, FileType.DIRECTORY, 1, none)) {
      return false;
    }
    long parent = directory.inode == root ? root : page.parent;
    return cursor >= BEHIND_DOTS
        || sink.onEntry(PARENT, parent, FileType.DIRECTORY, BEHIND_DOTS, none);
  }

  private static boolean offer(DirectoryEntry entry, @Nullable Attributes shown, Sink sink) {
    Attributes attributes = shown == null ? Attributes.getDefaultInstance() : shown;
    return sink.onEntry(
        entry.getName(),
        entry.getInode(),
        entry.getType(),
        entry.getCursor() + BEHIND_DOTS,
        attributes);
  }

  /**
   * @param before the page that ends at {@code cursor}, if that is known
   */
  private Page fetch(OpenDirectory directory, long cursor, @Nullable Page before) throws Outcome {
    LeasedNames.Listing soFar = before != null && isEndOf(before, cursor) ? before.listing : null;
    return keep(directory, cursor, lookups.list(directory.inode, cursor, soFar));
  }

  private Page keep(OpenDirectory directory, long cursor, Lookups.Page fetched) {
    ReadDirectoryReply reply = fetched.entries();
    boolean end = reply.getEnd() || reply.getEntriesCount() == 0;
    Page page = new Page(cursor, reply.getEntriesList(), end, reply.getParent(), fetched.listing());
    long sizeBytes = (reply.getEntriesCount() + 1L) * OVERHEAD_BYTES + reply.getSerializedSize();
    pages.put(directory.handle, page, sizeBytes);
    return page;
  }

  private static boolean isEndOf(Page page, long cursor) {
    int count = page.entries.size();
    return count > 0 && page.entries.get(count - 1).getCursor() == cursor;
  }
}
