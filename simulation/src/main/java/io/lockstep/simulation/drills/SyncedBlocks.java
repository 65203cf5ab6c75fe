package io.lockstep.simulation.drills;

import io.lockstep.core.Limits;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * What each block of one file may hold. A change is possible from its beginning, and certain once
 * it is synced. Confined to the thread of the simulation and its fibers.
 */
final class SyncedBlocks {
  static final int COUNT = 6;
  static final int BYTES = Limits.BLOCK_BYTES;
  private static final int HOLE = 0;
  private static final int BEYOND_END = -1;

  private final List<Set<Integer>> possible = new ArrayList<>();

  SyncedBlocks() {
    for (int i = 0; i < COUNT; i++) {
      possible.add(new TreeSet<>(Set.of(BEYOND_END)));
    }
  }

  /** A write of this byte to a whole block begins, or has been synced. */
  void onWrite(int block, int value, boolean synced) {
    grow(block + 1, synced);
    put(block, value, synced);
  }

  /** The same for a truncation to so many blocks. */
  void onTruncate(int blocks, boolean synced) {
    grow(blocks, synced);
    for (int block = blocks; block < COUNT; block++) {
      put(block, BEYOND_END, synced);
    }
  }

  private void grow(int blocks, boolean synced) {
    for (Set<Integer> values : possible.subList(0, blocks)) {
      if (synced ? values.remove(BEYOND_END) : values.contains(BEYOND_END)) {
        values.add(HOLE);
      }
    }
  }

  private void put(int block, int value, boolean synced) {
    if (synced) {
      possible.get(block).clear();
    }
    possible.get(block).add(value);
  }

  /** Whether the file certainly has written bytes. */
  boolean hasData() {
    return possible.stream()
        .anyMatch(values -> !values.contains(HOLE) && !values.contains(BEYOND_END));
  }

  /** Fails unless the whole file may be the first {@code size} of these bytes. */
  void check(long inode, byte[] bytes, int size) {
    for (int at = 0; at < COUNT * BYTES; at++) {
      int found = at < size ? bytes[at] : BEYOND_END;
      boolean repeats = at % BYTES != 0 && at != size && bytes[at] == bytes[at - 1];
      if (!repeats && !possible.get(at / BYTES).contains(found)) {
        throw new AssertionError(
            "P31 inode %d of %d bytes has %d in block %d; its blocks may have %s"
                .formatted(inode, size, found, at / BYTES, possible));
      }
    }
  }
}
