package io.lockstep.storage.rows;

import java.io.IOException;

/**
 * Frees in steps what no object needs any more. A daemon runs one step of one sweep at a time: a
 * {@code storage.store.LayerSweep} reads rows that a {@link RowSweep} may delete.
 */
public interface Sweep {
  Family family();

  /** Blocks. Returns true after the last step. */
  boolean step() throws IOException;

  /** Whether something has stayed that a later sweep may free, though nothing announces it. */
  boolean hasSpared();

  /** Whether it has met a map that may be worth a search for {@code storage.store.Scatter}. */
  default boolean hasSeenScatter() {
    return false;
  }
}
