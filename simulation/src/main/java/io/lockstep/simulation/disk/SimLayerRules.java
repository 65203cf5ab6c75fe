package io.lockstep.simulation.disk;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.InlineLimits;
import io.lockstep.storage.rows.LayerRules;
import java.nio.file.Path;
import java.util.List;

/**
 * Layers on a simulated disk. Files are small there, so small ones are shared, too. The disk has no
 * holes, so freed blocks are overwritten: a checker notices if they are read again. Immutable.
 */
public class SimLayerRules extends LayerRules {
  private final int copiedBlocksMax;
  private final InlineLimits inlineLimits;
  private final boolean compactsEagerly;

  /** Without inline objects. */
  public SimLayerRules(int copiedBlocksMax) {
    this(copiedBlocksMax, InlineLimits.NO_ROOM);
  }

  public SimLayerRules(int copiedBlocksMax, InlineLimits inlineLimits) {
    this(copiedBlocksMax, inlineLimits, false);
  }

  /**
   * @param compactsEagerly whether blocks are moved to save even one read
   */
  public SimLayerRules(int copiedBlocksMax, InlineLimits inlineLimits, boolean compactsEagerly) {
    this.compactsEagerly = compactsEagerly;
    this.inlineLimits = inlineLimits;
    this.copiedBlocksMax = copiedBlocksMax;
  }

  @Override
  public int copiedBlocksMax() {
    return copiedBlocksMax;
  }

  @Override
  public int savedReadsMin() {
    return compactsEagerly ? 1 : super.savedReadsMin();
  }

  @Override
  public InlineLimits inlineLimits() {
    return inlineLimits;
  }

  /** Both ways of copying occur. */
  @Override
  public boolean sharesRows(long sizeBytes) {
    return sizeBytes % 3 != 0;
  }

  @Override
  public long freedAtOnceBytesMax() {
    return 2 * Limits.BLOCK_BYTES;
  }

  @Override
  public void free(Path file, List<Range> ranges) {
    SimFileSystem system = (SimFileSystem) file.getFileSystem();
    system.disk().onOperation();
    if (system.node((SimPath) file) instanceof SimFile found) {
      system.disk().tell(observer -> observer.beforeFree(file));
      ranges.forEach(found::spoil);
    }
  }

  @Override
  public boolean isCached(Path file, Range bytes) {
    return !(((SimFileSystem) file.getFileSystem()).node(file) instanceof SimFile found
        && found.hasBadSector(bytes));
  }

  @Override
  public boolean findsAtOnce(Path file, Range bytes) {
    return ((SimFileSystem) file.getFileSystem()).disk().cache().finds(isCached(file, bytes));
  }

  @Override
  public boolean readsAtOnce(Path file) {
    return ((SimFileSystem) file.getFileSystem()).disk().cache().isUsed();
  }

  @Override
  public void dropCleanPages(Path file, Regions regions) {
    if (((SimFileSystem) file.getFileSystem()).node(file) instanceof SimFile found) {
      found.dropCleanPages(regions.ranges());
    }
  }
}
