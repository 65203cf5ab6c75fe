package io.lockstep.storage.store;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the block maps of a replica into its directory, as text. A replica in quarantine has no
 * rows, and without its maps nobody could put together a file that shares blocks.
 *
 * <pre>
 * extents: a line for each run of bytes that is no hole: OBJECT OFFSET LENGTH FILE
 * </pre>
 *
 * <p>Immutable.
 */
public record ExtentList(Layers layers, ReplicaDirectory directories, long set) {
  private static final Logger LOG = LoggerFactory.getLogger(ExtentList.class);

  /** Durable on return. The replica must take no more writes. Blocks. */
  public void write() throws IOException {
    Path directory = directories.directory(set);
    try (FileChannel file =
        FileChannel.open(
            directory.resolve("extents"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      file.truncate(0);
      long position = 0;
      for (ObjectKey key : layers.db().layered(set)) {
        ByteBuffer text = StandardCharsets.UTF_8.encode(lines(key));
        while (text.hasRemaining()) {
          position += file.write(text, position);
        }
      }
      file.force(true);
    }
    DurableFiles.sync(directory);
  }

  private String lines(ObjectKey key) {
    Path top = directories.directory(set);
    Path own = directories.object(key);
    StringBuilder lines = new StringBuilder();
    try {
      BlockMap map = BlockMap.load(layers.db(), key);
      if (map == null) {
        return "";
      }
      long size = Files.size(file(key, map, map.head()));
      for (BlockMap.Run run : map.runs(0, BlockSums.blocks(size))) {
        long end = run.layer() == map.head() ? size : Math.min(size, map.header().sizeBytes());
        long offset = run.bytes().offset();
        long length = Math.min(end, run.bytes().end()) - offset;
        if (run.layer() != BlockMap.HOLE && length > 0) {
          lines.append(
              "%s %s %s %s\n"
                  .formatted(
                      own.getFileName(),
                      offset,
                      length,
                      top.relativize(file(key, map, run.layer()))));
        }
      }
    } catch (IOException e) {
      // One damaged object must not keep the whole disk from registering.
      LOG.warn("object {} goes to quarantine without its map: {}", key, IoReason.withFile(e));
    }
    return lines.toString();
  }

  /** In an unfinished freeze, the object's own file is still the former head. */
  private Path file(ObjectKey key, BlockMap map, long layer) {
    Path shared = layers.path(map.family(), layer);
    boolean mayBeOwn = layer == map.head() || layer == map.header().frozen();
    return mayBeOwn && !Files.exists(shared) ? directories.object(key) : shared;
  }
}
