package io.lockstep.fs.names;

import com.google.protobuf.ByteString;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The cached entries of one directory, and an estimate of their memory. A large directory shrinks
 * one entry at a time, oldest first. It loses attributes before names: names are small, and while
 * all are known, a new name needs no lookup at the master.
 *
 * <p>Confined to the lock of its {@link NameCache}.
 */
public final class CachedEntries {
  /** In one page of a listing. */
  public static final int PAGE_ENTRIES_MAX = 512;

  /** In place of an inode: there is no such name. */
  static final long ABSENT = 0;

  /** Heap for a directory without entries. */
  public static final int EMPTY_BYTES = 800;

  /** Heap for a name, without its text. */
  private static final int NAME_BYTES = 108;

  private static final int ATTRIBUTES_BYTES = 216;

  /** Heap for a slot in the hash tables, which never shrink. */
  private static final int SLOT_BYTES = 12;

  /** The same in the first page, whose listing may be kept as well. */
  private static final int LISTED_SLOT_BYTES = 140;

  /** One in so many entries keeps its attributes, even while names are evicted. */
  private static final int DESCRIBED_SHARE = 8;

  /** Entries whose attributes may be cached. */
  private final Map<ByteString, Long> described = new LinkedHashMap<>();

  /** Entries whose attributes were evicted, and absent names. */
  private final Map<ByteString, Long> bare = new LinkedHashMap<>();

  /** Every entry is known: a name that is not among them does not exist. */
  private boolean complete;

  /** False if {@link #bare} has no absent name. */
  private boolean mayHaveAbsent;

  private long evictedNames;
  private int slots;
  private int extraBytesMax;
  private long sizeBytes = EMPTY_BYTES;

  int count() {
    return described.size() + bare.size();
  }

  long sizeBytes() {
    return sizeBytes + (described.size() + 1L) * extraBytesMax;
  }

  /**
   * ACLs, targets and parents. Those of one directory are alike, so the longest counts for each.
   */
  void onExtras(int bytes) {
    extraBytesMax = Math.max(extraBytesMax, bytes);
  }

  /** How often names of existing entries were evicted, or may have been added elsewhere. */
  long evictedNames() {
    return evictedNames;
  }

  /** The inode of a name, {@link #ABSENT}, or null if it is not known. */
  @Nullable Long get(ByteString name) {
    Long inode = described.get(name);
    inode = inode == null ? bare.get(name) : inode;
    return inode == null && complete ? Long.valueOf(ABSENT) : inode;
  }

  boolean isDescribed(ByteString name) {
    return described.containsKey(name);
  }

  Collection<Long> describedInodes() {
    return described.values();
  }

  /** Whether the directory is known to have no entries. */
  boolean isEmpty() {
    return complete
        && described.isEmpty()
        && bare.values().stream().allMatch(inode -> inode == ABSENT);
  }

  /** Each entry of the directory was stored since {@link #evictedNames} had this value. */
  void onAllStored(long evictedBefore) {
    complete |= evictedNames == evictedBefore;
  }

  /** Stores an entry as the newest. Returns the inode whose attributes belonged to it, or null. */
  @Nullable Long put(ByteString name, long inode) {
    Long before = remove(name);
    if (inode != ABSENT) {
      described.put(name, inode);
      sizeBytes += bytesOf(name) + ATTRIBUTES_BYTES;
    } else if (!complete) {
      mayHaveAbsent = true;
      putBare(name, inode);
    }
    if (count() > slots) {
      slots++;
      sizeBytes += slots <= PAGE_ENTRIES_MAX ? LISTED_SLOT_BYTES : SLOT_BYTES;
    }
    return before;
  }

  /** Evicts one name, and returns null; or returns the inode whose attributes the caller evicts. */
  @Nullable Long evict() {
    if (described.size() > count() / DESCRIBED_SHARE) {
      ByteString name = described.keySet().iterator().next();
      Long inode = remove(name);
      putBare(name, inode);
      return inode;
    }
    Map.Entry<ByteString, Long> oldest = bare.entrySet().iterator().next();
    if (oldest.getValue() != ABSENT) {
      evictedNames++;
      // An evicted name is unknown, not absent.
      complete = false;
    }
    return remove(oldest.getKey());
  }

  /** Another mount may have added names: none is known to be absent any more. */
  void forgetAbsent() {
    complete = false;
    evictedNames++;
    if (mayHaveAbsent) {
      mayHaveAbsent = false;
      bare.keySet().stream()
          .filter(name -> bare.get(name) == ABSENT)
          .toList()
          .forEach(this::remove);
    }
  }

  private void putBare(ByteString name, long inode) {
    bare.put(name, inode);
    sizeBytes += bytesOf(name);
  }

  /** Forgets a name. Returns the inode whose attributes belonged to it, or null. */
  @Nullable Long remove(ByteString name) {
    Long inode = described.remove(name);
    if (inode != null) {
      sizeBytes -= bytesOf(name) + ATTRIBUTES_BYTES;
    } else if (bare.remove(name) != null) {
      sizeBytes -= bytesOf(name);
    }
    return inode;
  }

  private static int bytesOf(ByteString name) {
    return NAME_BYTES + name.size();
  }
}
