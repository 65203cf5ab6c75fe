package io.lockstep.fs.names;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.Check;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.MarkRead;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.ReleaseNames;
import io.lockstep.wire.posix.Inodes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Stores what this mount knows under directory leases: entries, absent names, attributes. When it
 * is full, it gives up the directory that was not used for the longest time. A directory of more
 * than one page shrinks by degrees ({@link CachedEntries}), and never displaces all others.
 *
 * <p>A file belongs to one directory that covers it and has an entry of it: of several, to the one
 * that has shown it last. Its attributes are dropped together with that directory.
 *
 * <p>Confined to the lock of its {@link NameCache}.
 */
public final class LeasedNames {
  static final class Directory {
    final long inode;
    long lease;

    CachedEntries entries;

    /** Where the latest listing stopped; null = at the end. Misses continue it. */
    @Nullable Listing unfinished;

    /** The whole listing, without attributes, as long as nothing in the directory has changed. */
    @Nullable ReadDirectoryReply listing;

    /**
     * Of a directory that this mount has made behind, until a rename touches it or it is too large.
     */
    @Nullable OwnListing ownListing;

    /** Null until it is listed. */
    @Nullable ListedOrder order;

    /** The subdirectories that listings have shown, in their order. Only a hint. */
    final Set<Long> subdirectories = new LinkedHashSet<>();

    /** Lookups since the last listing that a listing would have spared. */
    private int misses;

    /** The file whose dropped attributes were missed last. A listing would not keep them longer. */
    private long lastMissed;

    private @Nullable Attributes own;

    private Directory(long inode, CachedEntries entries) {
      this.inode = inode;
      this.entries = entries;
    }

    /** A miss was for an absent name. No listing spares those once the names do not all fit. */
    void onAbsent() {
      if (entries.evictedNames() > 0 && misses > 0) {
        misses--;
      }
    }
  }

  /** A listing that began at the start of its directory, under one lease. Immutable. */
  public static final class Listing {
    final Directory directory;

    /** {@link CachedEntries#evictedNames} when it began. */
    final long evictedBefore;

    /** Its next page follows this cursor. */
    public final long cursor;

    Listing(Directory directory, long evictedBefore, long cursor) {
      this.directory = directory;
      this.evictedBefore = evictedBefore;
      this.cursor = cursor;
    }

    static Listing atStart(Directory directory) {
      return new Listing(directory, directory.entries.evictedNames(), 0);
    }
  }

  /** A file below a directory. Without attributes in either form, the master has to be asked. */
  private static final class FileNote {
    final Directory directory;
    @Nullable Attributes attributes;

    /** The same attributes, serialized: a third of the memory. */
    byte @Nullable [] packed;

    /**
     * This mount has dropped the attributes, so the master would tell new ones that may be kept.
     */
    boolean dropped;

    /** Whether it has had several names under this note. */
    final boolean linked;

    FileNote(Directory directory, boolean linked) {
      this.linked = linked;
      this.directory = directory;
    }
  }

  /**
   * A page of a listing costs about as much as this many lookups, and one more for so many entries.
   */
  private static final int LISTING_MISSES = 2;

  private static final int ENTRIES_PER_MISS = 16;

  private static final int REMOVED_MAX = 64;

  /** Bounds one message to lockd, and the time for which the cache is locked. */
  private static final int EXPIRED_AT_ONCE_MAX = 1024;

  /** Bounds the work of one guess, and the depth of its recursion. */
  private static final int WALKED_MAX = 1024;

  private static final int UNPACKED_MAX = 4096;

  /** The largest directory leaves one part in so many to the others, such as those on its path. */
  private static final int OTHERS_SHARE = 16;

  private final long sizeBytesMax;
  private final LinkedHashMap<Long, Directory> directories = new LinkedHashMap<>(16, 0.75f, true);
  private final Map<Long, FileNote> files = new HashMap<>();

  /** The files whose attributes were stored or unpacked last. All others are only packed. */
  private final ArrayDeque<FileNote> unpacked = new ArrayDeque<>();

  /**
   * By directory: the newest lease that was recalled or given up. The answer to an open question
   * may still grant it.
   */
  private final Map<Long, Long> recalled = new HashMap<>();

  /** What {@link #expireSome} has yet to give up. */
  private final ArrayDeque<Directory> expired = new ArrayDeque<>();

  /** The inodes of changes whose outcome is unknown. */
  private final Set<Long> inDoubt = new HashSet<>();

  private final KernelCachedAttributes lent;
  private final List<ReleaseNames.Item> removed = new ArrayList<>();
  private List<ReleaseNames.Item> released = new ArrayList<>();
  private long sizeBytes;
  private @Nullable Directory largest;
  private boolean notesUses = true;

  /**
   * @param sizeBytesMax of heap
   * @param lent is told of all attributes that are forgotten or replaced
   */
  LeasedNames(long sizeBytesMax, KernelCachedAttributes lent) {
    this.sizeBytesMax = sizeBytesMax;
    this.lent = lent;
  }

  int entries() {
    return directories.values().stream().mapToInt(each -> 1 + each.entries.count()).sum();
  }

  void noteUses(boolean on) {
    notesUses = on;
  }

  @Nullable Directory directory(long inode) {
    if (notesUses) {
      return directories.get(inode);
    }
    // The map has no get that keeps its order.
    for (Directory directory : directories.values()) {
      if (directory.inode == inode) {
        return directory;
      }
    }
    return null;
  }

  List<Long> filesAround(long file, int max) {
    Directory directory = covering(file);
    return directory == null || directory.order == null
        ? List.of()
        : directory.order.filesAround(file, max, this::order);
  }

  List<Long> directoriesFrom(long parent, ByteString name, int max) {
    Directory directory = directory(parent);
    Long first = directory == null || directory.order == null ? null : directory.entries.get(name);
    return first != null && directory.subdirectories.contains(first) && order(first) == null
        ? directory.order.walkFrom(first, true, max, this::order)
        : List.of();
  }

  private @Nullable ListedOrder order(long inode) {
    Directory directory = directories.get(inode);
    return directory == null ? null : directory.order;
  }

  boolean isLive(Directory directory) {
    return directories.get(directory.inode) == directory;
  }

  /** The directory that the inode is, or that covers it. */
  @Nullable Directory covering(long inode) {
    FileNote file = files.get(inode);
    return file == null ? directories.get(inode) : file.directory;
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
      if (notesUses && entry.getType() == FileType.DIRECTORY) {
        directory.subdirectories.add(entry.getInode());
      }
    }
    if (notesUses) {
      directory.order = new ListedOrder(directory.inode, page.getParent());
      directory.order.add(page.getEntriesList());
    }
    return page;
  }

  private boolean isDropped(long inode) {
    FileNote file = files.get(inode);
    return file != null && file.dropped;
  }

  /** Counts a lookup that has to go to the master. True if a page is worth its cost now. */
  boolean onMiss(Directory directory, ByteString name) {
    CachedEntries entries = directory.entries;
    if (entries.isDescribed(name)) {
      long inode = entries.get(name);
      if (!isDropped(inode) || inode == directory.lastMissed) {
        return false;
      }
      directory.lastMissed = inode;
    }
    directory.misses++;
    int pageEntries = Math.min(entries.count(), CachedEntries.PAGE_ENTRIES_MAX);
    if (directory.misses <= LISTING_MISSES + pageEntries / ENTRIES_PER_MISS) {
      return false;
    }
    directory.misses = 0;
    return true;
  }

  /**
   * The directories that a program will probably change next, the nearest first. If it has gone on
   * from one directory to another below it, or below its parent, it usually walks that whole tree.
   */
  List<Long> walkedNext(long former, long now) {
    for (long top : new long[] {former, parent(former)}) {
      Set<Long> below = new LinkedHashSet<>();
      addBelow(top, below);
      if (below.contains(now)) {
        List<Long> next = new ArrayList<>(below);
        Collections.rotate(next, -next.indexOf(now));
        if (below.contains(parent(now))) {
          // chown and rm come to it after its entries.
          next.addFirst(parent(now));
        }
        return next;
      }
    }
    return List.of();
  }

  /** 0 unless the directory was listed. */
  private long parent(long inode) {
    ListedOrder order = order(inode);
    return order == null ? 0 : order.parent();
  }

  /** Adds the known directories below this one, in the order in which a walk meets them. */
  private void addBelow(long inode, Set<Long> found) {
    Directory directory = directories.get(inode);
    for (long child : directory == null ? Set.<Long>of() : directory.subdirectories) {
      if (found.size() == WALKED_MAX) {
        return;
      }
      if (found.add(child)) {
        addBelow(child, found);
      }
    }
  }

  @Nullable Attributes attributes(long inode) {
    Directory directory = directory(inode);
    if (directory != null) {
      return directory.own;
    }
    FileNote file = files.get(inode);
    return file == null ? null : unpack(file);
  }

  private @Nullable Attributes unpack(FileNote file) {
    if (file.attributes == null && file.packed != null) {
      try {
        keepUnpacked(file, Attributes.parseFrom(file.packed));
      } catch (InvalidProtocolBufferException e) {
        throw Check.unreachable("packed attributes do not parse: %s", e);
      }
    }
    return file.attributes;
  }

  private void keepUnpacked(FileNote file, Attributes attributes) {
    if (unpacked.size() == UNPACKED_MAX) {
      FileNote oldest = unpacked.remove();
      if (oldest.packed == null && oldest.attributes != null) {
        oldest.packed = oldest.attributes.toByteArray();
      }
      oldest.attributes = null;
    }
    file.attributes = attributes;
    unpacked.add(file);
  }

  /** The directory under this lease or a newer one. */
  Directory lease(long inode, long lease) {
    Directory directory = directories.get(inode);
    if (directory == null) {
      directory = new Directory(inode, new CachedEntries());
      directories.put(inode, directory);
      sizeBytes += directory.entries.sizeBytes();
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
    sizeBytes -= directory.entries.sizeBytes();
    Long before = directory.entries.put(name, inode);
    sizeBytes += directory.entries.sizeBytes();
    if (before != null && before != inode) {
      forgetChild(directory, before);
    }
    while (isFullAfterGrowth(directory)) {
      boolean dominant =
          isLive(directory)
              && directory.entries.sizeBytes() > sizeBytesMax - sizeBytesMax / OTHERS_SHARE;
      shrink(dominant ? directory : directories.values().iterator().next());
    }
  }

  /**
   * Only one large directory can fill the second half. A walk through a tree would fill any cache,
   * and gain little: a small directory comes back with one message.
   */
  private boolean isFullAfterGrowth(Directory grown) {
    if (largest == null || grown.entries.sizeBytes() > largest.entries.sizeBytes()) {
      largest = grown;
    }
    return sizeBytes > Math.min(sizeBytesMax, sizeBytesMax / 2 + largest.entries.sizeBytes());
  }

  private void shrink(Directory directory) {
    if (directory.entries.count() <= CachedEntries.PAGE_ENTRIES_MAX) {
      letGo(directory);
      return;
    }
    sizeBytes -= directory.entries.sizeBytes();
    Long evicted = directory.entries.evict();
    sizeBytes += directory.entries.sizeBytes();
    if (evicted != null) {
      forgetChild(directory, evicted);
    }
  }

  /** Stores the attributes of a file that has an entry in the directory. */
  void note(Directory directory, Attributes attributes, boolean covered) {
    List<Long> parents = attributes.getParentsList();
    boolean linked = parents.contains(directory.inode) && Collections.disjoint(inDoubt, parents);
    if ((attributes.getNlink() != 1 && !linked) || !isLive(directory)) {
      removeFile(attributes.getInode());
      return;
    }
    FileNote file = files.get(attributes.getInode());
    if (file == null
        || file.directory != directory
        || !covered
        || !attributes.equals(unpack(file))) {
      removeFile(attributes.getInode());
      file = new FileNote(directory, linked);
      files.put(attributes.getInode(), file);
      if (covered) {
        keepUnpacked(file, attributes);
        countExtras(directory, attributes);
      }
    }
  }

  /**
   * A change of these inodes may be executed at any time. If one is a directory, that may change a
   * file that has a name there, and is cached under another.
   */
  void beginDoubt(long... inodes) {
    if (!inDoubt.addAll(Arrays.stream(inodes).boxed().toList())) {
      return;
    }
    files.keySet().stream()
        .filter(inode -> files.get(inode).linked)
        .toList()
        .forEach(this::removeFile);
  }

  void endDoubts() {
    inDoubt.clear();
  }

  /** The directories that have names of the linked files among the first entries of this one. */
  Set<Long> sharingFiles(long inode) {
    Directory directory = directories.get(inode);
    Set<Long> found = new LinkedHashSet<>();
    if (directory != null) {
      directory.entries.describedInodes().stream()
          .limit(CachedEntries.PAGE_ENTRIES_MAX)
          .map(files::get)
          .filter(file -> file != null && file.linked && unpack(file) != null)
          .forEach(file -> found.addAll(unpack(file).getParentsList()));
    }
    return found;
  }

  /** Stores the attributes of a directory; null = the master has to be asked. */
  void noteOwn(Directory directory, @Nullable Attributes own) {
    if (own == null || !own.equals(directory.own)) {
      lent.onForgotten(directory.inode);
    }
    directory.own = own;
    if (own != null) {
      countExtras(directory, own);
    }
  }

  private void countExtras(Directory directory, Attributes kept) {
    int bytes =
        kept.getAccessAcl().size()
            + kept.getDefaultAcl().size()
            + kept.getSymlinkTarget().size()
            + kept.getParentsCount() * Long.BYTES;
    if (bytes > 0 && isLive(directory)) {
      sizeBytes -= directory.entries.sizeBytes();
      directory.entries.onExtras(bytes);
      sizeBytes += directory.entries.sizeBytes();
    }
  }

  /**
   * The master has stored this read. What the kernel keeps may stay: it expires within a second.
   */
  void onRead(MarkRead.Read read) {
    Directory directory = directories.get(read.getInode());
    FileNote file = files.get(read.getInode());
    Attributes before = file == null ? null : unpack(file);
    if (directory != null && directory.own != null) {
      directory.own = Inodes.afterRead(directory.own, read);
    } else if (before != null) {
      file.attributes = Inodes.afterRead(before, read);
      file.packed = null;
    }
  }

  /** Has {@link #expireSome} give up all that is cached now. */
  void expireAll() {
    expired.clear();
    expired.addAll(directories.values());
  }

  void expireSome() {
    for (int i = 0; i < EXPIRED_AT_ONCE_MAX && !expired.isEmpty(); i++) {
      Directory directory = expired.remove();
      if (isLive(directory)) {
        letGo(directory);
      }
    }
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
      file.packed = null;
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

  /** Forgets these names, and all that is known of the directory as a whole. */
  void forgetEntries(Directory directory, List<ByteString> changed) {
    sizeBytes -= directory.entries.sizeBytes();
    directory.entries.forgetAbsent();
    changed.stream()
        .map(directory.entries::remove)
        .filter(Objects::nonNull)
        .forEach(inode -> forgetChild(directory, inode));
    sizeBytes += directory.entries.sizeBytes();
    directory.ownListing = null;
    forgetAttributes(directory.inode);
  }

  void drop(Directory directory) {
    directories.remove(directory.inode);
    directory.entries.describedInodes().forEach(inode -> forgetChild(directory, inode));
    sizeBytes -= directory.entries.sizeBytes();
    // Open listings still refer to the directory, and must not keep its entries on the heap.
    directory.entries = new CachedEntries();
    directory.ownListing = null;
    directory.order = null;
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

  private void forgetChild(Directory directory, long inode) {
    directory.subdirectories.remove(inode);
    FileNote file = files.get(inode);
    if (file != null && file.directory == directory) {
      removeFile(inode);
    }
  }

  void removeFile(long inode) {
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
    directories.values().forEach(each -> each.entries = new CachedEntries());
    directories.clear();
    files.clear();
    lent.onAllForgotten();
    released.clear();
    removed.clear();
    expired.clear();
    recalled.clear();
    unpacked.clear();
    sizeBytes = 0;
  }
}
