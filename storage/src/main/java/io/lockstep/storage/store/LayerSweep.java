package io.lockstep.storage.store;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.RowSweep;
import io.lockstep.storage.rows.Sweep;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Frees the blocks of one family's frozen layers that no map names, range by range. At the end, it
 * deletes the layers of which no block is left.
 *
 * <p>A frozen block enters a map only by a {@link SharedRange} from another map. So a block that is
 * in no durable map and in no shared range is unused for ever (I12). A sweep therefore needs no
 * lock and no record of its own, and it may stop anywhere.
 *
 * <p>A layer may have a hard link in another replica, whose maps a sweep does not read. Such a
 * layer gets no holes. Each family deletes its own link when it needs no block of the layer any
 * more.
 *
 * <p>Confined to one thread at a time. A daemon runs one step of one sweep at a time.
 */
public final class LayerSweep implements Sweep {
  /** Blocks in one step: 64 MiB. */
  private static final int STEP_BLOCKS = 16_384;

  private final Layers layers;
  private final Family family;

  /** The layers that were frozen at the first step. Later ones are left to the next sweep. */
  private final Set<Long> frozen = new TreeSet<>();

  private final Set<Long> used = new HashSet<>();
  private long from;
  private long linkings;

  /** Whether the maps that this step has read are known to be durable. */
  private boolean mapsSynced;

  private boolean spared;
  private boolean scattered;

  public LayerSweep(Layers layers, Family family) {
    this.layers = layers;
    this.family = family;
  }

  /** The sweep for what {@link Layers#whenReleased} has announced. */
  public static Sweep of(Layers layers, Family family) {
    return family.equals(Family.ROWS)
        ? new RowSweep(layers.db().sharedRows(), layers.rules())
        : new LayerSweep(layers, family);
  }

  @Override
  public Family family() {
    return family;
  }

  /** Whether unused blocks have stayed because another replica has their layer, too. */
  @Override
  public boolean hasSpared() {
    return spared;
  }

  @Override
  public boolean hasSeenScatter() {
    return scattered;
  }

  /**
   * Sweeps the next range, unless a shared range is in the way. Blocks. Returns true after the last
   * one.
   */
  @Override
  public boolean step() throws IOException {
    layers.sharedRanges().watch(family);
    List<BlockMap> maps = readMaps();
    if (from == 0) {
      linkings = layers.sharedRanges().linkings(family);
      used.clear();
      frozen.clear();
      frozen.addAll(ReplicaDirectory.numbers(layers.directory(family)));
      maps.forEach(map -> frozen.remove(map.head()));
      // If it is the link of a clone, nothing announces the end of its growth.
      spared |= frozen.remove(layers.growing());
    }
    Map<Long, BitSet> named = namedBlocks(maps);
    // Only a shared range makes links, so these count under the same condition as the maps.
    Set<Long> linked = linkedLayers();
    if (!layers.sharedRanges().wasQuiet(family) && layers.rules().waitsForSharedRanges()) {
      return false;
    }
    mapsSynced = false;
    used.addAll(named.keySet());
    long end = offset(STEP_BLOCKS);
    boolean last =
        maps.stream().allMatch(map -> map.header().sizeBytes() <= end) && !hasLongTail(end, linked);
    if (last && !used.containsAll(frozen) && !tryDeleteUnused()) {
      from = 0;
      return false;
    }
    for (long layer : frozen) {
      Path file = layers.path(family, layer);
      List<Range> gaps = gaps(named.getOrDefault(layer, new BitSet()), last ? Long.MAX_VALUE : end);
      if (Files.exists(file) && Holes.hasData(file, gaps)) {
        if (linked.contains(layer) && layers.rules().sparesLinked()) {
          spared = true;
        } else {
          syncMaps();
          layers.rules().free(file, gaps);
        }
      }
    }
    if (maps.isEmpty()) {
      syncMaps();
      DurableFiles.deleteTree(layers.directory(family));
    }
    from += STEP_BLOCKS;
    return last;
  }

  private boolean tryDeleteUnused() throws IOException {
    syncMaps();
    if (!layers.sharedRanges().tryBeginDeleting(family, linkings)) {
      return false;
    }
    try {
      for (long layer : frozen) {
        if (!used.contains(layer)) {
          Files.deleteIfExists(layers.path(family, layer));
        }
      }
      return true;
    } finally {
      layers.sharedRanges().endDeleting();
    }
  }

  /** Whether a layer that stays has much data behind all objects. Reads wait while it is freed. */
  private boolean hasLongTail(long end, Set<Long> linked) throws IOException {
    for (long layer : frozen) {
      Path file = layers.path(family, layer);
      if (used.contains(layer) && !linked.contains(layer) && layers.isSlowToFree(file, end)) {
        return true;
      }
    }
    return false;
  }

  /** Comes before anything is freed. Otherwise a power cut could bring back an older map. */
  private void syncMaps() throws IOException {
    if (!mapsSynced && layers.rules().syncsBeforeFreeing()) {
      layers.db().sync();
      mapsSynced = true;
    }
  }

  private List<BlockMap> readMaps() throws IOException {
    List<BlockMap> maps = new ArrayList<>();
    for (ObjectKey key : layers.db().relatives(family)) {
      BlockMap map = BlockMap.load(layers.db(), key);
      if (map != null) {
        maps.add(map);
      }
    }
    return maps;
  }

  private Set<Long> linkedLayers() throws IOException {
    Set<Long> linked = new HashSet<>();
    for (long layer : frozen) {
      if (layers.isLinked(family, layer)) {
        linked.add(layer);
      }
    }
    return linked;
  }

  /** For each layer, the blocks of this step that a map names. */
  private Map<Long, BitSet> namedBlocks(List<BlockMap> maps) throws IOException {
    Map<Long, BitSet> named = new HashMap<>();
    for (BlockMap map : maps) {
      List<Run> runs = map.runs(from, from + STEP_BLOCKS);
      scattered |= runs.size() > layers.rules().savedReadsMin();
      for (Run run : runs) {
        named
            .computeIfAbsent(run.layer(), _ -> new BitSet())
            .set((int) (run.from() - from), (int) (run.to() - from));
      }
    }
    return named;
  }

  /** The ranges of this step up to {@code end} that have none of the blocks. */
  private List<Range> gaps(BitSet blocks, long end) {
    List<Range> gaps = new ArrayList<>();
    int at = blocks.nextClearBit(0);
    for (int next = blocks.nextSetBit(at); next >= 0; next = blocks.nextSetBit(at)) {
      gaps.add(new Range(offset(at), offset(next)));
      at = blocks.nextClearBit(next);
    }
    gaps.add(new Range(offset(at), end));
    return gaps;
  }

  private long offset(int index) {
    return (from + index) * Limits.BLOCK_BYTES;
  }
}
