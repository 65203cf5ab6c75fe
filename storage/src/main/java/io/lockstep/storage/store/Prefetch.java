package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.files.BadSector;
import io.lockstep.storage.files.FilePart;
import io.lockstep.storage.files.PageCache;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Brings what a read needs into the caches of the kernel and the database, and throws the bytes
 * away. So it may run on any thread, beside any change: the read itself comes later, on the disk
 * agent. If the disk fails, it finds the bad blocks, so that the agent need not try them.
 *
 * <p>Confined to the agent of its table, which lends it to another thread for {@link #run}.
 */
public final class Prefetch implements Runnable {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  private static final int STREAM_BYTES_MIN = 128 << 10;
  private static final int STREAM_REQUESTS_MAX = 8;

  /** About what a disk can reorder. More would only keep other files waiting. */
  private static final int SIDE_BY_SIDE_MAX = 32;

  /** All threads read into this, and nobody looks. */
  private static final ByteBuffer DISCARDED =
      ByteBuffer.allocateDirect((int) PageCache.FOLIO_BYTES_MAX);

  private final ObjectTable table;
  private final ObjectKey key;
  private final List<FilePart> parts;
  private final Range folios;
  private final boolean withRows;
  private final List<FilePart> unreadable = new ArrayList<>();

  /** Both are null if the object was not in memory at the start. */
  private @Nullable BadBlocks watched;

  private BadBlocks.@Nullable Watch watch;

  private Prefetch(ObjectTable table, ObjectKey key, List<FilePart> parts, boolean withRows) {
    this.table = table;
    this.key = key;
    this.parts = parts;
    this.folios =
        PageCache.folios(
            new Range(parts.getFirst().bytes().offset(), parts.getLast().bytes().end()));
    this.withRows = withRows;
  }

  /**
   * For a client's read, before the agent has loaded or opened anything. Null if the bytes are
   * cached, or the kernel reads ahead for them.
   */
  public static @Nullable Prefetch of(ObjectTable table, ObjectKey key, long offset, int length)
      throws IOException {
    StoredObject object = table.loaded(key);
    long size = object == null ? Limits.FILE_BYTES_MAX : object.sizeBytes();
    if (offset >= size || length == 0 || table.layers().inline().stat(key) != null) {
      return null;
    }
    Range bytes = new Range(offset - offset % BLOCK, Math.min(size, offset + length));
    if (object == null) {
      FilePart head = new FilePart(table.path(key), bytes);
      return new Prefetch(table, key, head.split(PageCache.FOLIO_BYTES_MAX), true);
    }
    if (continuesStream(object.backing(), bytes)) {
      return null;
    }
    List<FilePart> parts = parts(object.backing(), bytes);
    // For a closed file, even the question could wait for the disk.
    boolean open = object.backing().isOpen();
    return parts.stream().allMatch(part -> open && PageCache.holds(part.file(), part.bytes()))
        ? null
        : new Prefetch(table, key, parts, !object.sums().isLoaded(offset / BLOCK));
  }

  /** For bytes that {@link StoredObject#readAtOnce} has not found. */
  public static Prefetch ofMissed(ObjectTable table, ObjectKey key, Range bytes) {
    FilePart blocks = new FilePart(table.path(key), bytes.blocks());
    return new Prefetch(table, key, blocks.split(PageCache.FOLIO_BYTES_MAX), false);
  }

  /** Null if the agent can read these rising ranges without meeting a bad sector. */
  public static @Nullable Prefetch ofUncached(
      ObjectTable table, StoredObject object, List<Range> ranges) {
    ObjectBacking backing = object.backing();
    if (backing.inline() != null) {
      return null;
    }
    try {
      List<FilePart> parts = new ArrayList<>();
      for (Range bytes : ranges) {
        parts.addAll(parts(backing, bytes.narrowedTo(0, backing.size())));
      }
      return parts.stream().allMatch(backing.files()::isCached)
          ? null
          : new Prefetch(table, object.key(), parts, false);
    } catch (IOException _) {
      // The map is damaged. The read itself reports that.
      return null;
    }
  }

  /** A prefetch would only copy a stream once more. Its requests may overtake each other. */
  private static boolean continuesStream(ObjectBacking object, Range bytes) {
    long jump = Math.abs(bytes.offset() - object.swapReadOffset(bytes.offset()));
    return bytes.length() >= STREAM_BYTES_MIN
        && jump > 0
        && jump <= STREAM_REQUESTS_MAX * bytes.length();
  }

  /** The blocks near a bad one were all tried already. */
  private static List<FilePart> parts(ObjectBacking object, Range bytes) throws IOException {
    List<FilePart> parts = new ArrayList<>();
    for (FilePart part : object.files().parts(bytes)) {
      parts.addAll(part.split(PageCache.FOLIO_BYTES_MAX));
    }
    parts.removeIf(part -> object.badBlocks().areNear(part.bytes()));
    return parts;
  }

  /** Whether both might try the same sector. */
  public boolean overlaps(Prefetch other) {
    return overlaps(other.key, other.folios);
  }

  /** The same for a read of these bytes. */
  public boolean overlaps(ObjectKey object, Range bytes) {
    return key.equals(object) && folios.overlaps(bytes);
  }

  /** Called before the agent changes anything more. */
  public void begin() {
    StoredObject object = table.loaded(key);
    if (object != null) {
      watched = object.backing().badBlocks();
      watch = watched.watch(folios);
    }
  }

  @Override
  public void run() {
    try {
      List<FilePart> searched = new ArrayList<>();
      // The kernel's read-ahead cannot follow a block map from one layer to the next.
      boolean scattered = parts.stream().map(FilePart::file).distinct().count() > 1;
      int requested = 0;
      for (int i = 0; i < parts.size(); i++) {
        for (; scattered && requested < Math.min(parts.size(), i + SIDE_BY_SIDE_MAX); requested++) {
          PageCache.request(parts.get(requested).file(), parts.get(requested).bytes());
        }
        FilePart part = parts.get(i);
        if (withRows) {
          table.db().marks(key);
          table.db().sums(key, (int) (part.firstBlock() / BlockSums.GROUP_BLOCKS));
        }
        FilePart around = new FilePart(part.file(), PageCache.folios(part.bytes()));
        if (!searched.contains(around) && !tryRead(part)) {
          searched.add(around);
          unreadable.addAll(around.findBadBlocks(Set.of()));
        }
      }
    } catch (IOException | Outcome _) {
      // If the object has not just changed, the read itself meets the same failure, and reports it.
    }
  }

  private static boolean tryRead(FilePart part) {
    Range bytes = part.bytes();
    try (FileChannel file = FileChannel.open(part.file(), StandardOpenOption.READ)) {
      int count = file.read(DISCARDED.slice(0, (int) bytes.length()), bytes.offset());
      // A read ends early before a bad sector. Asking for the rest would be one more try.
      return count < 0 || count == bytes.length() || bytes.offset() + count >= file.size();
    } catch (IOException _) {
      return false;
    }
  }

  /** Follows {@link #run}. Tells the object of the bad blocks that were not replaced meanwhile. */
  public void end(long beginNs, long nowNs) {
    if (watched != null) {
      watched.end(watch);
    }
    if (unreadable.isEmpty()) {
      return;
    }
    try {
      ObjectBacking object = table.object(key).backing();
      BadBlocks bad = object.badBlocks();
      for (FilePart block : unreadable) {
        boolean replaced = bad == watched ? watch.isReplaced(block.firstBlock()) : bad.hasChanged();
        bad.add(block, !replaced && object.files().uses(block), object.files().isFrozen(block));
      }
      bad.keep(nowNs, nowNs - beginNs);
      object.report(new BadSector(unreadable.getFirst().firstBlock()));
    } catch (IOException | Outcome _) {
      // The read itself cannot load the object either, and reports that.
    }
  }
}
