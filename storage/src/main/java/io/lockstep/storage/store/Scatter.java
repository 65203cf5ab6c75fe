package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.MapFormat;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The next groups of an object's blocks that are spread over so many layers that a {@link
 * Relocation} pays. They are found in the stored map while that may change, so they are only a
 * hint. Immutable.
 *
 * @param groups the first block of each
 * @param linked layers that another replica has, too. Their blocks stay, or they would take their
 *     room twice
 * @param next the block at which the search goes on, or {@link #END}
 */
public record Scatter(List<Long> groups, Set<Long> linked, long next) {
  public static final long END = -1;
  public static final int GROUP_BLOCKS = MapFormat.GROUP_BLOCKS;

  /** Limit of the groups that are moved in one step: 8 MiB. */
  private static final int GROUPS_MAX = 8;

  private static final int LOOKS_MAX = 1024;

  /**
   * The relative that was written last, which is the one that programs use. Only one relative's
   * blocks can lie in order. Null if the family has no object.
   */
  public static @Nullable ObjectKey newest(Layers layers, Family family) throws IOException {
    ObjectKey newest = null;
    FileTime newestTime = null;
    for (ObjectKey key : layers.db().relatives(family)) {
      if (Files.exists(layers.head(key))) {
        FileTime time = Files.getLastModifiedTime(layers.head(key));
        if (newestTime == null || time.compareTo(newestTime) > 0) {
          newest = key;
          newestTime = time;
        }
      }
    }
    return newest;
  }

  /** Searches a limited stretch. Blocks. */
  public static Scatter find(Layers layers, ObjectKey key, long from) throws IOException, Outcome {
    List<Long> groups = new ArrayList<>();
    Set<Long> linked = new HashSet<>();
    BlockMap map = BlockMap.load(layers.db(), key);
    if (map == null) {
      return new Scatter(groups, linked, END);
    }
    Set<Long> seen = new HashSet<>();
    boolean idle = layers.db().marks(key).isSettled();
    long end = map.header().sizeBytes() / Limits.BLOCK_BYTES;
    long at = from;
    for (int looks = 0; at < end && looks < LOOKS_MAX && groups.size() < GROUPS_MAX; looks++) {
      List<Run> runs = map.runs(at, Math.min(end, at + GROUP_BLOCKS));
      for (Run run : runs) {
        if (seen.add(run.layer()) && layers.isLinked(map.family(), run.layer())) {
          linked.add(run.layer());
        }
      }
      if (pays(layers, runs, layer -> layer == map.head() ? idle : !linked.contains(layer))) {
        groups.add(at);
      }
      at = runs.size() > 1 ? at + GROUP_BLOCKS : map.nextWithRow(at + GROUP_BLOCKS, end);
    }
    return new Scatter(groups, linked, at < end ? at : END);
  }

  /** Whether enough reads are saved if the runs of all movable layers come into one. */
  static boolean pays(Layers layers, List<Run> runs, LongPredicate movable) {
    List<Long> read = runs.stream().map(Run::layer).filter(each -> each != BlockMap.HOLE).toList();
    int saved = 0;
    for (int i = 1; i < read.size(); i++) {
      long before = read.get(i - 1);
      long layer = read.get(i);
      saved += before != layer && movable.test(before) && movable.test(layer) ? 1 : 0;
    }
    return saved >= layers.rules().savedReadsMin();
  }
}
