package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.storage.files.FilePart;
import io.lockstep.storage.rows.LostLayer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Says which files have the bytes of one object. Confined to the disk agent of the object.
 *
 * @param map null for a plain object
 */
record ObjectFiles(Path head, @Nullable BlockMap map, Layers layers) {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  /** In the order of their offsets. The holes of the map are left out. */
  List<FilePart> parts(Range bytes) throws IOException {
    if (bytes.isEmpty()) {
      return List.of();
    }
    if (map == null) {
      return List.of(new FilePart(head, bytes));
    }
    List<FilePart> parts = new ArrayList<>();
    for (BlockMap.Run run : map.runs(bytes.offset() / BLOCK, BlockSums.blocks(bytes.end()))) {
      if (run.layer() != BlockMap.HOLE) {
        Path file = run.layer() == map.head() ? head : layers.path(map.family(), run.layer());
        parts.add(new FilePart(file, run.bytes().narrowedTo(bytes.offset(), bytes.end())));
      }
    }
    return parts;
  }

  boolean uses(FilePart block) throws IOException {
    return parts(block.bytes()).contains(block);
  }

  boolean isFrozen(FilePart part) {
    return !part.file().equals(head);
  }

  boolean isCached(FilePart part) {
    return layers.rules().isCached(part.file(), part.bytes());
  }

  /** A layer may end inside its last block, but not before it. */
  void checkLayer(FilePart part) throws IOException {
    long lastBlock = part.bytes().blocks().end() - BLOCK;
    if (isFrozen(part) && (!Files.exists(part.file()) || Files.size(part.file()) <= lastBlock)) {
      throw new LostLayer(part.file(), lastBlock);
    }
  }
}
