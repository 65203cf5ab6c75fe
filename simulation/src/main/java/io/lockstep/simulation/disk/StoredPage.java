package io.lockstep.simulation.disk;

/**
 * One durable page of an object or a layer, at which damage is aimed. Confined to the thread of the
 * simulation.
 */
public final class StoredPage {
  private final SimFile file;
  private final int offset;

  StoredPage(SimFile file, int offset) {
    this.file = file;
    this.offset = offset;
  }

  /** Flips one bit of the byte at this index of the page. */
  public void flipBit(int index) {
    file.flipBit(offset + index);
  }

  /** Makes the page unreadable, until it is written whole. */
  public void breakSector() {
    file.breakSector(offset);
  }

  public void zero() {
    file.zeroPage(offset);
  }
}
