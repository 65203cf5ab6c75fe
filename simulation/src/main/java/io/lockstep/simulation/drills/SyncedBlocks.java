package io.lockstep.simulation.drills;

import io.lockstep.core.Limits;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;

/**
 * What each block of one file may hold. A change is possible from its beginning, and certain once
 * it is synced. After an accepted loss, the first read of a block shows whether it is gone, and
 * that is final. Confined to the thread of the simulation and its fibers.
 */
final class SyncedBlocks {
  static final int COUNT = 6;
  static final int BYTES = Limits.BLOCK_BYTES;
  private static final int HOLE = 0;
  private static final int BEYOND_END = -1;

  private final List<Set<Integer>> possible = new ArrayList<>();

  /** By block: the value that was synced last, if any. */
  private final Map<Integer, Integer> certain = new HashMap<>();

  /** The blocks that may be gone by an accepted loss, and were not read or changed since. */
  private final BitSet givenUp = new BitSet();

  /** Whether a loss was accepted since the last write began. */
  private boolean lossSinceWrite;

  SyncedBlocks() {
    for (int i = 0; i < COUNT; i++) {
      possible.add(new TreeSet<>(Set.of(BEYOND_END)));
    }
  }

  /** A write of this byte to a whole block begins, or has been synced. */
  void onWrite(int block, int value, boolean synced) {
    // Its bytes may have been durable in a set that was given up before the call returned.
    boolean overtaken = synced && lossSinceWrite && givenUp.get(block);
    lossSinceWrite = false;
    grow(block + 1, synced);
    put(block, value, synced);
    if (overtaken) {
      givenUp.set(block);
    }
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

  /** Each block but the first is a segment. A hole in the first one may end the file. */
  void onLossAccepted() {
    lossSinceWrite = true;
    givenUp.set(possible.getFirst().contains(HOLE) ? 0 : 1, COUNT);
  }

  private void put(int block, int value, boolean synced) {
    if (synced) {
      possible.get(block).clear();
      certain.put(block, value);
      givenUp.clear(block);
    }
    possible.get(block).add(value);
  }

  /** Whether the file certainly has written bytes. */
  boolean hasData() {
    return IntStream.range(0, COUNT)
        .filter(block -> !givenUp.get(block))
        .mapToObj(possible::get)
        .anyMatch(values -> !values.contains(HOLE) && !values.contains(BEYOND_END));
  }

  /** Fails unless the whole file may be the first {@code size} of these bytes. */
  void check(long inode, byte[] bytes, int size) {
    givenUp.stream()
        .boxed()
        .toList()
        .forEach(
            block -> onFirstRead(block, block * BYTES < size ? bytes[block * BYTES] : BEYOND_END));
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

  private void onFirstRead(int block, int found) {
    Set<Integer> values = possible.get(block);
    if (found <= HOLE && !values.contains(found)) {
      values.remove(certain.getOrDefault(block, found));
      values.add(found);
      if (possible.stream().anyMatch(each -> each.contains(BEYOND_END) && each.size() > 1)) {
        // A change of the size has failed, and may yet happen or be undone.
        values.addAll(List.of(HOLE, BEYOND_END));
      }
    }
    // A change that has failed may hide the loss for a while.
    givenUp.set(block, values.size() > 1);
  }
}
