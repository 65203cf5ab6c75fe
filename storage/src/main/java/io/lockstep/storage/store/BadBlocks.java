package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.storage.files.FilePart;
import io.lockstep.storage.files.PageCache;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.OptionalLong;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/**
 * Remembers which blocks of one object the disk cannot read, because each try may stop it for
 * seconds. A failure may pass, so all is forgotten after a while. Confined to the disk agent of the
 * object.
 */
final class BadBlocks {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final long KEPT_NS_MIN = TimeUnit.SECONDS.toNanos(3);
  private static final long KEPT_NS_MAX = TimeUnit.MINUTES.toNanos(10);

  /** Blocks are remembered so many times as long as it took to find them. */
  private static final int KEPT_FACTOR = 20;

  /** Notes which blocks are replaced while another thread tries them. */
  static final class Watch {
    private final Range watched;
    private final BitSet replaced = new BitSet(0);

    private Watch(Range watched) {
      this.watched = watched;
    }

    boolean isReplaced(long block) {
      return replaced.get(index(block * BLOCK));
    }

    private int index(long offset) {
      return (int) BlockSums.blocks(offset - watched.offset());
    }
  }

  private final NavigableSet<Long> blocks = new TreeSet<>();

  /** The offsets of the folios with a bad sector. In a layer, that may be one of a relative. */
  private final NavigableSet<Long> folios = new TreeSet<>();

  private final List<Watch> watches = new ArrayList<>(0);
  private OptionalLong untilNs = OptionalLong.empty();
  private boolean changed;

  /** A write goes to the head, and leaves the sector of a layer bad. */
  private boolean inLayer;

  NavigableSet<Long> all() {
    return blocks;
  }

  NavigableSet<Long> in(Range bytes) {
    return blocks.subSet(bytes.offset() / BLOCK, true, (bytes.end() - 1) / BLOCK + 1, false);
  }

  /** Whether the kernel might touch a bad sector for the sake of these bytes. */
  boolean areNear(Range bytes) {
    Long folio = folios.isEmpty() ? null : folios.lower(bytes.end());
    return folio != null && folio + PageCache.FOLIO_BYTES_MAX > bytes.offset();
  }

  /**
   * @param used whether the object has its block in that file
   */
  void add(FilePart block, boolean used, boolean frozen) {
    inLayer |= frozen;
    folios.add(PageCache.folios(block.bytes()).offset());
    if (used) {
      blocks.add(block.firstBlock());
    }
  }

  /** The blocks of these bytes were written, or are gone. */
  void onReplaced(Range bytes) {
    if (bytes.isEmpty()) {
      return;
    }
    changed = true;
    if (!blocks.isEmpty()) {
      in(bytes).clear();
      folios.removeIf(
          at -> !inLayer && in(new Range(at, at + PageCache.FOLIO_BYTES_MAX)).isEmpty());
    }
    for (Watch watch : watches) {
      Range part = bytes.narrowedTo(watch.watched.offset(), watch.watched.end()).blocks();
      if (!part.isEmpty()) {
        watch.replaced.set(watch.index(part.offset()), watch.index(part.end()));
      }
    }
  }

  /** Whether any block was replaced since the object was loaded. */
  boolean hasChanged() {
    return changed;
  }

  Watch watch(Range wholeBlocks) {
    Watch watch = new Watch(wholeBlocks);
    watches.add(watch);
    return watch;
  }

  void end(Watch watch) {
    watches.remove(watch);
  }

  /** It has taken {@code tookNs} to find bad blocks. */
  void keep(long nowNs, long tookNs) {
    long keptNs = Math.clamp(KEPT_FACTOR * tookNs, KEPT_NS_MIN, KEPT_NS_MAX);
    untilNs = OptionalLong.of(nowNs + keptNs);
  }

  void maybeForget(long nowNs) {
    if (untilNs.isPresent() && nowNs - untilNs.getAsLong() > 0) {
      blocks.clear();
      folios.clear();
      inLayer = false;
      untilNs = OptionalLong.empty();
    } else if (untilNs.isEmpty() && !folios.isEmpty()) {
      keep(nowNs, 0);
    }
  }
}
