package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.SpaceReport.Item;
import io.lockstep.metadata.namespace.SpaceReport.Listing;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Adds up the tree below a directory, depth first and in steps. For the root of a volume, an {@link
 * OwnerCount} follows. All steps read one pinned state, so no rename can hide a file or show it
 * twice. That state must not be in the middle of a revert.
 *
 * <p>A file with N names counts 1/N at each. A large file has the bytes of its segments.
 *
 * <p>Memory does not grow with the tree. The walk finds its way up by the rows of links, and keeps
 * sums only for the first {@link #DEPTH_MAX} levels. The report of a volume lists the directories
 * that would take longest to walk again.
 *
 * <p>Confined to one step at a time.
 */
public final class SpaceWalk {
  /** Deeper directories count in their ancestor at this depth. */
  static final int DEPTH_MAX = 64;

  static final int LISTINGS_MAX = 128;

  /** A directory with fewer names below it takes well under a second to walk on demand. */
  static final int LISTED_FILES_MIN = 5000;

  private static final Comparator<Item> BY_SIZE =
      Comparator.comparingLong((Item item) -> -item.bytes())
          .thenComparingLong(item -> -item.files())
          .thenComparingLong(Item::inode);
  private static final Comparator<Item> BY_SIZE_AND_NAME =
      BY_SIZE.thenComparing(Item::name, ByteString.unsignedLexicographicalComparator());
  private static final Comparator<Listing> BY_FILES =
      Comparator.comparingLong((Listing listing) -> -listing.self().files())
          .thenComparingLong(listing -> listing.self().inode());

  /**
   * A directory that the walk is in.
   *
   * @param bytesBefore the walk's sum when it entered the directory; also {@code filesBefore}
   */
  private record Level(
      Inode inode,
      ByteString name,
      long bytesBefore,
      long filesBefore,
      Largest<Item> entries,
      Largest<Item> largestFiles) {}

  private final KvReader state;
  private final Rows rows;
  private final Deque<Level> levels = new ArrayDeque<>();
  private final Largest<Listing> listed = new Largest<>(LISTINGS_MAX, BY_FILES);
  private final Largest<KnownSizes.Sized> sizes = KnownSizes.collector();
  private final Map<Long, Listing> listings = new HashMap<>();

  /** Null below the root of a volume. */
  private final @Nullable OwnerCount owners;

  private final long rowsExpected;
  private long directory;
  private long depth = -1;

  /** The key at which the listing of {@link #directory} goes on. */
  private byte[] next = KeyLayout.NOTHING;

  private long bytes;
  private long files;
  private long rowsRead;

  private SpaceWalk(KvReader state, Inode top) {
    this.state = state;
    this.rows = new Rows(state);
    this.owners = top.isVolumeRoot() ? new OwnerCount(top.volume()) : null;
    this.rowsExpected = top.isVolumeRoot() ? 2 * rows.usage(top.volume()).inodes() : 0;
    enter(top, ByteString.EMPTY);
  }

  /** Null if the directory does not exist. The state must stay pinned until the last step. */
  public static @Nullable SpaceWalk of(KvReader state, long directory) {
    Inode top = new Rows(state).inode(directory);
    return top == null ? null : new SpaceWalk(state, top);
  }

  /** Reads about {@code rowsMax} inodes. Returns the report at the end, and null before. */
  public @Nullable SpaceReport step(int rowsMax) {
    if (!levels.isEmpty()) {
      long end = rowsRead + rowsMax;
      // Leaving a directory reads rows, too, and a deep tree has a million to leave in a row.
      for (int scans = 0; scans < rowsMax && rowsRead < end && !levels.isEmpty(); scans++) {
        listOn(end);
      }
      return levels.isEmpty() && owners == null ? new SpaceReport(listings, null) : null;
    }
    int read = owners.step(state, rowsMax);
    rowsRead += read;
    if (read == rowsMax) {
      return null;
    }
    listed.list().forEach(listing -> listings.put(listing.self().inode(), listing));
    return new SpaceReport(listings, owners.result(new KnownSizes(sizes)));
  }

  public long rowsRead() {
    return rowsRead;
  }

  /** About as many as {@link #rowsRead} will reach; 0 = not known. */
  public long rowsExpected() {
    return rowsExpected;
  }

  /**
   * Goes on until it enters a directory, leaves this one, or has read up to the row {@code end}.
   */
  private void listOn(long end) {
    long listing = directory;
    state.scan(
        next,
        Keys.endOf(KeyLayout.positions(listing)),
        (key, value) -> {
          next = Keys.after(key);
          onEntry(Dentry.ofPosition(key, value));
          return ++rowsRead < end && directory == listing;
        });
    if (rowsRead < end && directory == listing) {
      leave();
    }
  }

  private void onEntry(Dentry entry) {
    Inode inode = rows.inode(entry.inode());
    files++;
    if (inode.isDirectory()) {
      enter(inode, entry.name());
      return;
    }
    long whole = charge(inode);
    long share = share(inode, entry, whole);
    bytes += share;
    Level level = levels.getLast();
    if (depth <= DEPTH_MAX) {
      level.entries().offer(item(inode, entry.name(), share, 1, inode.nlink() > 1));
    }
    if (whole > 0) {
      level.largestFiles().offer(item(inode, entry.name(), whole, 1, /* isShare= */ false));
      sizes.offer(new KnownSizes.Sized(inode.id(), whole));
    }
  }

  private static long charge(Inode inode) {
    return inode.usage().minus(inode.exempt()).bytes();
  }

  /** The first name takes the remainder, so that the shares add up exactly. */
  private long share(Inode file, Dentry entry, long whole) {
    long rest = whole % file.nlink();
    boolean takesRest =
        rest > 0 && new Rows.Link(directory, entry.name()).equals(rows.firstLink(file.id()));
    return whole / file.nlink() + (takesRest ? rest : 0);
  }

  private Item item(Inode inode, ByteString name, long size, long count, boolean isShare) {
    return new Item(inode.id(), directory, name, inode.type(), inode.uid(), size, count, isShare);
  }

  private void enter(Inode inode, ByteString name) {
    if (++depth <= DEPTH_MAX) {
      levels.addLast(
          new Level(
              inode,
              name,
              bytes,
              files,
              new Largest<>(SpaceReport.ROWS_MAX, BY_SIZE_AND_NAME),
              new Largest<>(SpaceReport.ROWS_MAX, BY_SIZE)));
    }
    bytes += charge(inode);
    directory = inode.id();
    next = KeyLayout.positions(directory);
  }

  private void leave() {
    if (depth > 0) {
      Rows.Link link = rows.firstLink(directory);
      directory = link.directory();
      long position = rows.dentry(directory, link.name()).position();
      next = Keys.after(KeyLayout.position(directory, position));
    }
    if (depth-- <= DEPTH_MAX) {
      sumUp(levels.removeLast());
    }
  }

  private void sumUp(Level level) {
    Item self =
        item(
            level.inode(),
            level.name(),
            bytes - level.bytesBefore(),
            files - level.filesBefore(),
            /* isShare= */ false);
    Listing listing =
        new Listing(
            self, level.inode().entries(), level.entries().list(), level.largestFiles().list());
    sizes.offer(new KnownSizes.Sized(self.inode(), self.bytes()));
    if (levels.isEmpty()) {
      listings.put(self.inode(), listing);
      return;
    }
    if (owners != null && self.files() >= LISTED_FILES_MIN) {
      listed.offer(listing);
    }
    levels.getLast().entries().offer(self);
    listing.largestFiles().forEach(levels.getLast().largestFiles()::offer);
  }
}
