package io.lockstep.fs.names;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.posix.Positions;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The listing of a directory that this mount has made behind (P18), and whose every change it has
 * seen. It has the master's order and cursors, so a listing that begins here can go on there.
 *
 * <p>Confined to the lock of its {@link NameCache}.
 */
final class OwnListing {
  private final long parent;

  /** The oldest first. */
  private final Map<ByteString, DirectoryEntry> entries = new LinkedHashMap<>();

  private long lastPosition;

  OwnListing(long parent) {
    this.parent = parent;
  }

  /** Adds an entry. False if the listing no longer fits into one page, and has to be dropped. */
  boolean tryAdd(ByteString name, Attributes child) {
    lastPosition = Positions.after(lastPosition);
    DirectoryEntry.Builder entry =
        DirectoryEntry.newBuilder().setName(name).setCursor(lastPosition);
    entries.put(name, entry.setInode(child.getInode()).setType(child.getType()).build());
    return entries.size() <= CachedEntries.PAGE_ENTRIES_MAX;
  }

  void remove(ByteString name) {
    entries.remove(name);
  }

  /** What the master would answer, without attributes. */
  ReadDirectoryReply page() {
    List<DirectoryEntry> newestFirst = new ArrayList<>(entries.values()).reversed();
    return ReadDirectoryReply.newBuilder()
        .addAllEntries(newestFirst)
        .setEnd(true)
        .setParent(parent)
        .build();
  }
}
