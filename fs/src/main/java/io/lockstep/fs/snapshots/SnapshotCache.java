package io.lockstep.fs.snapshots;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ReadDirectoryReply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The listings that a mounted snapshot has used last. They never become wrong. Guarded by its own
 * monitor.
 */
final class SnapshotCache {
  /** An entry, and the page that has it. */
  record Known(Start start, SnapshotPage page, DirectoryEntry entry) {}

  record Start(long directory, long cursor) {}

  private record Name(long directory, ByteString name) {}

  /** The objects of an entry and its indexes, beyond its size in a message. */
  private static final int ENTRY_BYTES = 600;

  private final long bytesMax;

  /** The least recently used is first. */
  @GuardedBy("this")
  private final Map<Start, SnapshotPage> pages = new LinkedHashMap<>(16, 0.75f, true);

  @GuardedBy("this")
  private final Map<Name, Known> byName = new HashMap<>();

  @GuardedBy("this")
  private final Map<Long, Known> byInode = new HashMap<>();

  @GuardedBy("this")
  private long bytes;

  SnapshotCache(long bytesMax) {
    this.bytesMax = bytesMax;
  }

  synchronized @Nullable ReadDirectoryReply listing(long directory, long cursor) {
    SnapshotPage page = pages.get(new Start(directory, cursor));
    return page == null ? null : page.listing();
  }

  synchronized @Nullable Known find(long directory, ByteString name) {
    return used(byName.get(new Name(directory, name)));
  }

  synchronized @Nullable Known find(long inode) {
    return used(byInode.get(inode));
  }

  @GuardedBy("this")
  private @Nullable Known used(@Nullable Known known) {
    return known == null || pages.get(known.start) == null ? null : known;
  }

  /** If this directory has no listing here: it, and some siblings that were never listed. */
  synchronized List<Long> unlistedBeside(long directory) {
    Known known = byInode.get(directory);
    if (known == null || pages.containsKey(new Start(directory, 0))) {
      return List.of();
    }
    List<Long> unlisted = new ArrayList<>(List.of(directory));
    for (DirectoryEntry entry : known.page.listing().getEntriesList()) {
      if (entry.getType() == FileType.DIRECTORY
          && entry.getInode() != directory
          && unlisted.size() < Limits.AHEAD_MAX
          && !known.page.wasRead(entry.getInode())) {
        unlisted.add(entry.getInode());
      }
    }
    return unlisted;
  }

  synchronized void add(long directory, long cursor, ReadDirectoryReply listing) {
    Start start = new Start(directory, cursor);
    SnapshotPage page = new SnapshotPage(listing);
    if (sizeBytes(listing) > bytesMax || pages.putIfAbsent(start, page) != null) {
      return;
    }
    Known above = byInode.get(directory);
    if (above != null) {
      above.page.onRead(directory);
    }
    bytes += sizeBytes(listing);
    while (bytes > bytesMax) {
      evict(pages.keySet().iterator().next());
    }
    for (DirectoryEntry entry : listing.getEntriesList()) {
      Known known = new Known(start, page, entry);
      byName.put(new Name(directory, entry.getName()), known);
      byInode.put(entry.getInode(), known);
    }
  }

  @GuardedBy("this")
  private void evict(Start start) {
    ReadDirectoryReply listing = pages.remove(start).listing();
    bytes -= sizeBytes(listing);
    for (DirectoryEntry entry : listing.getEntriesList()) {
      byName.remove(new Name(start.directory, entry.getName()));
      byInode.remove(entry.getInode());
    }
  }

  private static long sizeBytes(ReadDirectoryReply listing) {
    return listing.getSerializedSize() + (listing.getEntriesCount() + 1L) * ENTRY_BYTES;
  }
}
