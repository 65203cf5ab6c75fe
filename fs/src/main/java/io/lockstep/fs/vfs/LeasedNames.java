package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.ReleaseNames;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Stores what this mount knows under directory leases: entries, absent names, attributes. When it
 * is full, it gives up the directory that was not used for the longest time.
 *
 * <p>A file belongs to the one directory that covers it and has an entry of it. Its attributes are
 * dropped together with that directory.
 *
 * <p>Confined to the lock of its {@link NameCache}.
 */
final class LeasedNames {
  static final class Directory {
    final long inode;
    long lease;

    /** Every entry is known: a name that is not among them does not exist. */
    boolean complete;

    /** The whole listing, without attributes, as long as nothing in the directory has changed. */
    @Nullable ReadDirectoryReply listing;

    /**
     * Of a directory that this mount has made behind, until a rename touches it or it is too large.
     */
    @Nullable OwnListing ownListing;

    /** The subdirectories that listings have shown, in their order. Only a hint. */
    final Set<Long> subdirectories = new LinkedHashSet<>();

    /** Lookups since the last listing that a listing would have spared. */
    private int misses;

    private @Nullable Attributes own;
    private final Map<ByteString, Long> entries = new HashMap<>();

    private Directory(long inode) {
      this.inode = inode;
    }

    boolean isEmpty() {
      return complete && entries.values().stream().allMatch(entry -> entry == ABSENT);
    }
  }

  /** A file below a directory. Its attributes are null if the master has to be asked. */
  private static final class FileNote {
    final Directory directory;
    @Nullable Attributes attributes;

    /**
     * This mount has dropped the attributes, so the master would tell new ones that may be kept.
     */
    boolean dropped;

    FileNote(Directory directory) {
      this.directory = directory;
    }
  }

  /** In place of an inode: there is no such name. */
  static final long ABSENT = 0;

  /** A listing costs about as much as this many lookups, and one more for so many entries. */
  private static final int LISTING_MISSES = 2;

  private static final int ENTRIES_PER_MISS = 16;

  private static final int REMOVED_MAX = 64;

  private final int entriesMax;
  private final LinkedHashMap<Long, Directory> directories = new LinkedHashMap<>(16, 0.75f, true);
  private final Map<Long, FileNote> files = new HashMap<>();

  /**
   * By directory: the newest lease that was recalled or given up. The answer to an open question
   * may still grant it.
   */
  private final Map<Long, Long> recalled = new HashMap<>();

  private final LentAttributes lent;
  private final List<ReleaseNames.Item> removed = new ArrayList<>();
  private List<ReleaseNames.Item> released = new ArrayList<>();
  private int entries;

  /**
   * @param entriesMax names and directories kept
   * @param lent is told of all attributes that are forgotten or replaced
   */
  LeasedNames(int entriesMax, LentAttributes lent) {
    this.entriesMax = entriesMax;
    this.lent = lent;
  }

  int entries() {
    return entries;
  }

  @Nullable Directory directory(long inode) {
    return directories.get(inode);
  }

  boolean isLive(Directory directory) {
    return directories.get(directory.inode) == directory;
  }

  /** The directory that the inode is, or that covers it. */
  @Nullable Directory covering(long inode) {
    FileNote file = files.get(inode);
    return file == null ? directories.get(inode) : file.directory;
  }

  /** The inode of a name, {@link #ABSENT}, or null if it is not known. */
  @Nullable Long entry(Directory directory, ByteString name) {
    Long inode = directory.entries.get(name);
    return inode == null && directory.complete ? Long.valueOf(ABSENT) : inode;
  }

  /**
   * Lists a directory without attributes, and notes its subdirectories. Null if the master has to
   * be asked.
   */
  @Nullable ReadDirectoryReply list(Directory directory) {
    if (directory.listing != null || directory.ownListing == null) {
      return directory.listing;
    }
    ReadDirectoryReply page = directory.ownListing.page();
    if (page.getEntriesList().stream().anyMatch(entry -> isDropped(entry.getInode()))) {
      // The master's listing brings the attributes anew.
      return null;
    }
    for (DirectoryEntry entry : page.getEntriesList()) {
      if (entry.getType() == FileType.DIRECTORY) {
        directory.subdirectories.add(entry.getInode());
      }
    }
    return page;
  }

  private boolean isDropped(long inode) {
    FileNote file = files.get(inode);
    return file != null && file.dropped;
  }

  /** Counts a lookup that has to go to the master. True if a listing is worth its cost now. */
  boolean onMiss(Directory directory, ByteString name) {
    Long inode = entry(directory, name);
    FileNote file = inode == null ? null : files.get(inode);
    if (inode != null && (file == null || !file.dropped)) {
      return false;
    }
    directory.misses++;
    if (directory.misses <= LISTING_MISSES + directory.entries.size() / ENTRIES_PER_MISS) {
      return false;
    }
    directory.misses = 0;
    return true;
  }

  /** Up to {@code max} known directories below this one, in the order in which rm meets them. */
  List<Long> below(long top, int max) {
    Set<Long> found = new LinkedHashSet<>();
    addBelow(top, found, max);
    return List.copyOf(found);
  }

  private void addBelow(long inode, Set<Long> found, int max) {
    Directory directory = directories.get(inode);
    for (long child : directory == null ? Set.<Long>of() : directory.subdirectories) {
      if (found.size() == max) {
        return;
      }
      if (found.add(child)) {
        addBelow(child, found, max);
      }
    }
  }

  @Nullable Attributes attributes(long inode) {
    Directory directory = directories.get(inode);
    if (directory != null) {
      return directory.own;
    }
    FileNote file = files.get(inode);
    return file == null ? null : file.attributes;
  }

  /** The directory under this lease or a newer one. */
  Directory lease(long inode, long lease) {
    Directory directory = directories.get(inode);
    if (directory == null) {
      directory = new Directory(inode);
      directories.put(inode, directory);
      entries++;
    }
    directory.lease = Math.max(directory.lease, lease);
    return directory;
  }

  /**
   * Does nothing if the directory was dropped meanwhile, for example because there were too many
   * entries.
   */
  void put(Directory directory, ByteString name, long inode) {
    if (!isLive(directory)) {
      return;
    }
    Long before = directory.entries.put(name, inode);
    if (before == null) {
      entries++;
      while (entries > entriesMax && !directories.isEmpty()) {
        letGo(directories.values().iterator().next());
      }
    } else if (before != inode) {
      forgetFile(directory, before);
      directory.subdirectories.remove(before);
    }
  }

  /** Stores the attributes of a file that has an entry in the directory. */
  void note(Directory directory, Attributes attributes, boolean covered) {
    if (attributes.getNlink() != 1 || !isLive(directory)) {
      removeFile(attributes.getInode());
      return;
    }
    FileNote file = files.get(attributes.getInode());
    if (file == null
        || file.directory != directory
        || !covered
        || !attributes.equals(file.attributes)) {
      removeFile(attributes.getInode());
      file = new FileNote(directory);
      files.put(attributes.getInode(), file);
    }
    file.attributes = covered ? attributes : null;
    file.dropped = false;
  }

  /** Stores the attributes of a directory; null = the master has to be asked. */
  void noteOwn(Directory directory, @Nullable Attributes own) {
    if (own == null || !own.equals(directory.own)) {
      lent.onForgotten(directory.inode);
    }
    directory.own = own;
  }

  /** Forgets the attributes of the inode. */
  void forgetAttributes(long inode) {
    Directory directory = directories.get(inode);
    if (directory != null) {
      directory.own = null;
      // It may have moved, which changes "..".
      directory.listing = null;
    }
    FileNote file = files.get(inode);
    if (file != null) {
      file.attributes = null;
      file.dropped = true;
      // The next listing brings them anew.
      file.directory.listing = null;
    }
    lent.onForgotten(inode);
  }

  /** Keeps the lease of a directory and forgets what is in it; forgets a file. */
  void forget(long inode) {
    Directory directory = directories.get(inode);
    if (directory != null) {
      drop(directory);
      lease(inode, directory.lease);
    }
    removeFile(inode);
  }

  void drop(Directory directory) {
    directories.remove(directory.inode);
    directory.entries.values().forEach(inode -> forgetFile(directory, inode));
    entries -= 1 + directory.entries.size();
    directory.entries.clear();
    directory.complete = false;
    directory.ownListing = null;
    directory.listing = null;
    noteOwn(directory, null);
  }

  /** Drops a directory whose lease is to be released. */
  private void letGo(Directory directory) {
    released.add(giveUp(directory));
  }

  /** Drops a directory that is gone. Nobody needs its lease, so many are released at once. */
  void onRemoved(Directory directory) {
    removed.add(giveUp(directory));
    if (removed.size() == REMOVED_MAX) {
      releaseRemoved();
    }
  }

  void releaseRemoved() {
    released.addAll(removed);
    removed.clear();
  }

  private ReleaseNames.Item giveUp(Directory directory) {
    drop(directory);
    recalled.merge(directory.inode, directory.lease, Math::max);
    return ReleaseNames.Item.newBuilder()
        .setDirectory(directory.inode)
        .setLease(directory.lease)
        .build();
  }

  private void forgetFile(Directory directory, long inode) {
    FileNote file = files.get(inode);
    if (file != null && file.directory == directory) {
      removeFile(inode);
    }
  }

  private void removeFile(long inode) {
    files.remove(inode);
    lent.onForgotten(inode);
  }

  /** Drops the directory if it is held under this lease or an older one. */
  void recall(long inode, long lease) {
    recalled.merge(inode, lease, Math::max);
    Directory directory = directories.get(inode);
    if (directory != null && directory.lease <= lease) {
      drop(directory);
    }
  }

  /** The newest lease on this directory that was recalled or given up; 0 if none is remembered. */
  long recalled(long inode) {
    return recalled.getOrDefault(inode, 0L);
  }

  int recalledCount() {
    return recalled.size();
  }

  /** Forgets recalled leases. Only for when no open question can still bring one of them. */
  void forgetRecalled() {
    recalled.clear();
  }

  /** The leases that were given up. Each is returned once. */
  List<ReleaseNames.Item> takeReleased() {
    if (released.isEmpty()) {
      return List.of();
    }
    List<ReleaseNames.Item> taken = released;
    released = new ArrayList<>();
    return taken;
  }

  void clear() {
    directories.clear();
    files.clear();
    lent.onAllForgotten();
    released.clear();
    removed.clear();
    recalled.clear();
    entries = 0;
  }
}
