package io.lockstep.storage.rows;

import io.lockstep.core.Range;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.files.PageCache;
import io.lockstep.storage.marks.Regions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * The decisions about shared blocks (I12) that the simulator and tests change, one at a time.
 * Immutable.
 */
public class LayerRules {
  public static final LayerRules PRODUCTION = new LayerRules();

  protected LayerRules() {}

  /**
   * Up to this many blocks of a head are copied instead of shared. So small files stay plain, and a
   * log that grows slowly does not get a layer for each snapshot.
   */
  public int copiedBlocksMax() {
    return 64;
  }

  /** Whether a copy of an object of this size shares its rows, too. One range is quickly copied. */
  public boolean sharesRows(long sizeBytes) {
    return sizeBytes > 64 << 20;
  }

  /** More data than this is freed in the background, so that no disk agent waits for it. */
  public long freedAtOnceBytesMax() {
    return 256 << 20;
  }

  /** The scattered blocks of one MiB are moved together if that saves this many reads. */
  public int savedReadsMin() {
    return 4;
  }

  public InlineLimits inlineLimits() {
    return InlineLimits.PRODUCTION;
  }

  /** Whether a donor stores its newest checksums before it donates their rows. */
  public boolean storesSumsBeforeDonating() {
    return true;
  }

  /** Whether a donor stops overwriting the rows that it has donated. */
  protected boolean freezesRows() {
    return true;
  }

  /** Whether a sweep keeps the rows that a recipient still names. */
  protected boolean sparesRowsOfDependents() {
    return true;
  }

  /** Whether a truncation freezes a head only if all its changes are durable. */
  public boolean freezesOnlySynced() {
    return true;
  }

  /** Returns ranges of a file that no map names to the disk. Nobody reads them again. */
  public void free(Path file, List<Range> ranges) throws IOException {
    Holes.punchData(file, ranges);
  }

  /** After this, a read of these regions shows nothing that a failed sync has left in memory. */
  public void dropCleanPages(Path file, Regions regions) throws IOException {
    PageCache.dropClean(file, regions);
  }

  /** Whether these bytes can be read without the disk. */
  public boolean isCached(Path file, Range bytes) {
    return PageCache.holds(file, bytes);
  }

  /** Whether {@link #findsAtOnce} stands in for RWF_NOWAIT, as on a simulated disk. */
  public boolean readsAtOnce(Path file) {
    return false;
  }

  /** Whether a read of these bytes would not wait. If it would, the disk begins to read them. */
  public boolean findsAtOnce(Path file, Range bytes) {
    return false;
  }

  /** Whether a sync of an object waits until its map is durable. */
  public boolean syncsMap() {
    return true;
  }

  /** Whether a map is cut when a crash has left it longer than its head. */
  public boolean fitsMapToHead() {
    return true;
  }

  /** Whether the rewrite of a lost copy makes the length of its head durable, too. */
  public boolean rewritesUnmappedEnd() {
    return true;
  }

  /** Whether a new run finishes a freeze that a crash has interrupted. */
  public boolean finishesFreeze() {
    return true;
  }

  /** Whether a sweep waits for blocks that are on their way from one map to another. */
  public boolean waitsForSharedRanges() {
    return true;
  }

  /** Whether a link to a layer is durable before a map of its replica names the layer. */
  public boolean syncsLinks() {
    return true;
  }

  /** Whether a sweep frees no block of a layer that another replica has, too. */
  public boolean sparesLinked() {
    return true;
  }

  /** Whether a sweep makes the maps that it has read durable before it frees anything. */
  public boolean syncsBeforeFreeing() {
    return true;
  }
}
