package io.lockstep.storage.store;

import io.lockstep.core.Outcome;
import io.lockstep.linux.FailedCall;
import io.lockstep.linux.LibC;
import io.lockstep.linux.Statx;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Adds up, page by page, what the objects of a replica take on the disk. Holes do not count, and
 * shared blocks count once. The replica changes meanwhile, so the sum is an estimate. Confined to
 * one thread at a time.
 */
public final class ReplicaSpace {
  private static final int PAGE_OBJECTS = 256;

  /** Up to this size, a plain object counts by its record, without a look at its file. */
  private static final long SMALL_BYTES_MAX = 256 << 10;

  private final Layers layers;
  private final ReplicaDirectory directories;
  private final long set;
  private final ArrayDeque<Family> linked;
  private long cursor;
  private long bytes;

  public ReplicaSpace(Layers layers, ReplicaDirectory directories, long set) {
    this.layers = layers;
    this.directories = directories;
    this.set = set;
    this.linked = new ArrayDeque<>(layers.linked().familiesIn(set));
  }

  public long bytes() {
    return bytes;
  }

  /** Counts the next objects. Blocks. Returns true after the last one. */
  public boolean step() throws IOException, Outcome {
    for (int i = 0; i < PAGE_OBJECTS && !linked.isEmpty(); i++) {
      // The replica has changed, so it may share less with others.
      findLinks(layers, linked.remove());
    }
    if (!linked.isEmpty()) {
      return false;
    }
    Map<ObjectKey, ObjectMarks> page = new LinkedHashMap<>();
    layers
        .db()
        .scan(
            set,
            cursor,
            false,
            (key, marks) -> {
              page.put(key, marks);
              return page.size() < PAGE_OBJECTS;
            });
    for (Map.Entry<ObjectKey, ObjectMarks> each : page.entrySet()) {
      count(each.getKey(), each.getValue());
    }
    return page.size() < PAGE_OBJECTS;
  }

  private void count(ObjectKey key, ObjectMarks marks) throws IOException {
    cursor = key.inode();
    BlockMap map = BlockMap.load(layers.db(), key);
    boolean small = map == null && marks.isSettled() && marks.size() <= SMALL_BYTES_MAX;
    bytes += small ? Convert.wholeBlocks(marks.size()) : allocatedBytes(directories.object(key));
    if (map != null && layers.db().relatives(map.family(), 1).contains(key)) {
      for (long layer : ReplicaDirectory.numbers(layers.directory(map.family()))) {
        bytes += allocatedBytes(layers.path(map.family(), layer));
      }
    }
  }

  /** Brings {@link LinkedLayers} up to date for one family. Blocks. */
  static void findLinks(Layers layers, Family family) {
    Set<Long> gone = layers.linked().layersOf(family);
    try {
      boolean used = !layers.db().relatives(family, 1).isEmpty();
      for (long layer : ReplicaDirectory.numbers(layers.directory(family))) {
        if (used && layers.isLinked(family, layer)) {
          Path file = layers.path(family, layer);
          // A simulated disk has no blocks.
          boolean real = LibC.reaches(file);
          layers.linked().add(family, layer, real ? allocatedBytes(file) : Files.size(file));
          gone.remove(layer);
        }
      }
      List<Family> kin = gone.isEmpty() ? List.of() : layers.linked().kinOf(family);
      layers.linked().remove(family, gone);
      // A layer that only one of them has now can get holes.
      kin.forEach(layers::onReleased);
    } catch (IOException _) {
      // A sweep has deleted a layer meanwhile, or the disk fails. The former hints stay.
    }
  }

  /** 0 if the file is gone. */
  static long allocatedBytes(Path file) throws IOException {
    try {
      return Statx.of(file).allocatedBytes();
    } catch (FailedCall _) {
      return Files.exists(file) ? Files.size(file) : 0;
    }
  }
}
