package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.files.FileExtents;
import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Counts the blocks of an object that du and the quota see: those with data, and reserved ones.
 * Each count does a bounded amount of work. Confined to the thread that has made it.
 */
public final class OccupiedBlocks {
  /** For a count of the whole object, which each post-op asks for. */
  private static final int TOTAL_RANGES_MAX = 1_000;

  /** For a count of the ranges of one change. */
  private static final int RANGES_MAX = 65_536;

  /**
   * @param atMost whether the bytes are only an upper bound
   */
  public record Total(long bytes, boolean atMost) {}

  private final BlockSource backing;
  private final Layers layers;
  private final RangeSet reserved;

  /** Whether the map had more runs than were looked at. */
  private boolean cutShort;

  OccupiedBlocks(BlockSource backing, Layers layers, RangeSet reserved) {
    this.reserved = reserved;
    this.backing = backing;
    this.layers = layers;
  }

  /** An object that no disk agent has loaded. Immutable. */
  private record InFile(Path path, long size, @Nullable BlockMap map) implements BlockSource {
    @Override
    public boolean exists() {
      return true;
    }

    @Override
    public @Nullable ObjectBytes inline() {
      return null;
    }
  }

  /**
   * Counts an object that is not inline, on any thread. Blocks. The count is right only if the
   * object does not change meanwhile.
   */
  static Total ofFile(Layers layers, ObjectKey key, Path file, long size, RangeSet reserved)
      throws IOException {
    InFile object = new InFile(file, size, BlockMap.load(layers.db(), key));
    return new OccupiedBlocks(object, layers, reserved).total();
  }

  public Total total() {
    long end = Convert.wholeBlocks(backing.size());
    long all = end + reserved.bytesWithin(new Range(end, Long.MAX_VALUE));
    if (backing.inline() != null) {
      return new Total(all, false);
    }
    try (FileExtents disk = new FileExtents(TOTAL_RANGES_MAX)) {
      RangeSet found = new RangeSet();
      for (Map.Entry<Path, RangeSet> file : files(Range.ALL, TOTAL_RANGES_MAX).entrySet()) {
        disk.seek(file.getKey(), span(file.getValue()), into(found, file.getValue()));
      }
      if (cutShort || disk.isExhausted()) {
        return new Total(Math.min(all, Math.max(reserved.bytes(), bytesOfFiles())), true);
      }
      return new Total(found.bytes() + reserved.bytes(), false);
    } catch (IOException _) {
      return new Total(all, true);
    }
  }

  /**
   * At least so many bytes of the ranges are occupied. Empty if the disk does not tell.
   *
   * @param quickly whether no answer is better than a slow one
   */
  public OptionalLong within(List<Range> ranges, boolean quickly) {
    try (FileExtents disk = new FileExtents(RANGES_MAX)) {
      RangeSet found = new RangeSet();
      for (Range range : ranges) {
        reserved.within(range).forEach(found::add);
        if (backing.inline() != null && range.offset() < Convert.wholeBlocks(backing.size())) {
          found.add(blocksOf(range));
        }
        for (Map.Entry<Path, RangeSet> file : files(range, RANGES_MAX / ranges.size()).entrySet()) {
          Range span = span(file.getValue());
          Consumer<Range> add = into(found, file.getValue());
          if (!disk.tryMap(file.getKey(), span, file.getKey().equals(backing.path()), add)) {
            if (quickly) {
              return OptionalLong.empty();
            }
            disk.seek(file.getKey(), span, add);
          }
        }
      }
      return OptionalLong.of(found.bytes());
    } catch (IOException _) {
      return OptionalLong.empty();
    }
  }

  /** The parts of a range for which no frozen layer has data. */
  List<Range> unshared(Range range) throws IOException {
    RangeSet shared = new RangeSet();
    try (FileExtents disk = new FileExtents(RANGES_MAX)) {
      for (Map.Entry<Path, RangeSet> file : mapped(range, RANGES_MAX).entrySet()) {
        if (!file.getKey().equals(backing.path())) {
          disk.tryMap(
              file.getKey(),
              span(file.getValue()),
              /* unwritten= */ false,
              into(shared, file.getValue()));
        }
      }
    }
    return shared.gaps(range);
  }

  /** How many bytes of the ranges have no blocks in the head, as far as the disk tells. */
  long missingInHead(List<Range> ranges) throws IOException {
    RangeSet missing = RangeSet.of(ranges);
    if (backing.exists() && backing.inline() == null) {
      try (FileExtents disk = new FileExtents(RANGES_MAX)) {
        for (Range range : ranges) {
          disk.tryMap(backing.path(), range, /* unwritten= */ true, missing::remove);
        }
      }
    }
    return missing.bytes();
  }

  /** Whether any of the head's blocks in these ranges is written, not just preallocated. */
  boolean hasDataInHead(List<Range> ranges) throws IOException {
    RangeSet written = new RangeSet();
    try (FileExtents disk = new FileExtents(RANGES_MAX)) {
      for (Range range : ranges) {
        disk.tryMap(backing.path(), range, /* unwritten= */ false, written::add);
      }
    }
    return written.count() > 0;
  }

  /** As {@link #mapped}, without the reserved blocks. */
  private Map<Path, RangeSet> files(Range range, int runsMax) throws IOException {
    Map<Path, RangeSet> files = mapped(range, runsMax);
    files.values().forEach(blocks -> reserved.within(range).forEach(blocks::remove));
    files.values().removeIf(blocks -> blocks.count() == 0);
    return files;
  }

  /** For each file, the blocks of the range that the object reads from it. */
  private Map<Path, RangeSet> mapped(Range range, int runsMax) throws IOException {
    Range blocks = blocksOf(range);
    BlockMap map = backing.map();
    Map<Path, RangeSet> files = new LinkedHashMap<>();
    if (blocks.isEmpty() || backing.inline() != null) {
      return files;
    }
    if (map == null) {
      files.put(backing.path(), RangeSet.of(List.of(blocks)));
      return files;
    }
    for (BlockMap.Run run :
        map.runs(
            blocks.offset() / Limits.BLOCK_BYTES, blocks.end() / Limits.BLOCK_BYTES, runsMax)) {
      cutShort = run.bytes().end() < blocks.end();
      if (run.layer() != BlockMap.HOLE) {
        Path file =
            run.layer() == map.head() ? backing.path() : layers.path(map.family(), run.layer());
        files.computeIfAbsent(file, _ -> new RangeSet()).add(run.bytes());
      }
    }
    return files;
  }

  private Range blocksOf(Range range) {
    return range.narrowedTo(0, Convert.wholeBlocks(backing.size())).blocks();
  }

  private static Range span(RangeSet blocks) {
    return new Range(blocks.ranges().getFirst().offset(), blocks.end());
  }

  private static Consumer<Range> into(RangeSet found, RangeSet wanted) {
    return extent -> wanted.within(extent).forEach(found::add);
  }

  /** What the head and all layers of the family take on the disk. */
  private long bytesOfFiles() throws IOException {
    long bytes = ReplicaSpace.allocatedBytes(backing.path());
    BlockMap map = backing.map();
    if (map != null) {
      for (long layer : ReplicaDirectory.numbers(layers.directory(map.family()))) {
        bytes += ReplicaSpace.allocatedBytes(layers.path(map.family(), layer));
      }
    }
    return Convert.wholeBlocks(bytes);
  }
}
