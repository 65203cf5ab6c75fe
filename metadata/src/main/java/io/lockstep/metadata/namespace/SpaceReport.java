package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.FileType;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** What a {@link SpaceWalk} has found. Its size has a limit. Immutable. */
public final class SpaceReport {
  /** The entries, and the largest files, that it has of one directory. */
  public static final int ROWS_MAX = 50;

  private static final int ITEM_HEAP_BYTES = 112;
  private static final int OWNER_HEAP_BYTES = 40;

  /**
   * One name. Immutable.
   *
   * @param files for a directory, the names below it; else 1
   * @param isShare whether the bytes are only the share of one of several names
   */
  record Item(
      long inode,
      long directory,
      ByteString name,
      FileType type,
      int uid,
      long bytes,
      long files,
      boolean isShare) {}

  /** One directory, with its largest entries, and the largest files below it. Immutable. */
  record Listing(Item self, long entryCount, List<Item> entries, List<Item> largestFiles) {}

  /** What one user or group is charged. Immutable. */
  record Owner(int id, Usage usage) {}

  /** What only the walk of a whole volume finds. Owners come largest first. Immutable. */
  record Whole(
      List<Owner> users,
      List<Owner> groups,
      boolean ownersMissing,
      long snapshotBytes,
      long deletedBytes,
      Sizes sizes) {}

  /** The part of a report that is kept for a day, to tell growth. Immutable. */
  record Sizes(KnownSizes inodes, KnownSizes users, KnownSizes groups) {
    long heapBytes() {
      return inodes.heapBytes() + users.heapBytes() + groups.heapBytes();
    }
  }

  final Map<Long, Listing> listings;
  final @Nullable Whole whole;
  private final long heapBytes;

  SpaceReport(Map<Long, Listing> listings, @Nullable Whole whole) {
    this.listings = Map.copyOf(listings);
    this.whole = whole;
    long bytes = 0;
    for (Listing listing : listings.values()) {
      bytes += heapBytes(listing.entries()) + heapBytes(listing.largestFiles());
    }
    if (whole != null) {
      bytes += (long) OWNER_HEAP_BYTES * (whole.users().size() + whole.groups().size());
      bytes += whole.sizes().heapBytes();
    }
    this.heapBytes = bytes;
  }

  private static long heapBytes(List<Item> items) {
    return items.stream().mapToLong(item -> ITEM_HEAP_BYTES + item.name().size()).sum();
  }

  /** Whether it can answer for this directory. */
  public boolean lists(long directory) {
    return listings.containsKey(directory);
  }

  /** An estimate. */
  public long heapBytes() {
    return heapBytes;
  }
}
