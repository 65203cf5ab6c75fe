package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Finds the holes of an object that has a {@link BlockMap}: those in the map, and those in the
 * files of its layers. Like {@link Holes}, it does a bounded amount of work, and counts the rest as
 * data. Confined to the disk agent of the object.
 */
final class LayeredHoles {
  private static final int LOOKS_MAX = 1_000;

  private final BlockMap map;
  private final Layers layers;
  private final Path head;
  private final long size;

  LayeredHoles(BlockMap map, Layers layers, Path head, long size) {
    this.map = map;
    this.layers = layers;
    this.head = head;
    this.size = size;
  }

  /** See {@link Holes#next}. */
  long next(long offset, boolean hole) throws IOException {
    long at = offset;
    for (Run run : runsFrom(offset)) {
      long found = find(run, at, hole);
      if (found < end(run)) {
        return found;
      }
      at = end(run);
    }
    if (hole) {
      return Math.max(offset, size);
    }
    return at < size ? at : Holes.NONE;
  }

  private List<Run> runsFrom(long offset) throws IOException {
    return map.runs(offset / Limits.BLOCK_BYTES, BlockSums.blocks(size), LOOKS_MAX);
  }

  /** The first hole, or data, of the run from {@code offset} on; else the end of the run. */
  private long find(Run run, long offset, boolean hole) throws IOException {
    if (run.layer() == BlockMap.HOLE) {
      return hole ? offset : end(run);
    }
    Path file = run.layer() == map.head() ? head : layers.path(map.family(), run.layer());
    if (!Files.exists(file) || Files.size(file) <= run.bytes().end() - Limits.BLOCK_BYTES) {
      // A lost layer must not pass for a hole. The read that follows finds the damage.
      return hole ? end(run) : offset;
    }
    long found = Holes.next(file, end(run), offset, hole);
    return found == Holes.NONE ? end(run) : Math.min(found, end(run));
  }

  private long end(Run run) {
    return Math.min(size, run.bytes().end());
  }
}
