package io.lockstep.storage.store;

import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tells a healing member what the objects of a family share. Reads stored maps while they may
 * change, so each answer is a hint. Immutable.
 */
public final class Relatives {
  /** Limit of relatives that one answer looks at. */
  private static final int LOOKS_MAX = 32;

  private Relatives() {}

  /** The lowest inode in the family of an object; 0 if it has no family. */
  public static long eldest(ReplicaDb db, ObjectKey key) throws IOException {
    BlockMap map = BlockMap.load(db, key);
    List<ObjectKey> first = map == null ? List.of() : db.relatives(map.family(), 1);
    return first.isEmpty() ? 0 : first.get(0).inode();
  }

  /**
   * Which of the blocks [from, to) are shared with which lower inode. Bit 0 is block {@code from}.
   */
  public static Map<Long, BitSet> sharedBlocks(ReplicaDb db, ObjectKey key, long from, long to)
      throws IOException {
    Map<Long, BitSet> shared = new LinkedHashMap<>();
    BlockMap map = BlockMap.load(db, key);
    if (map == null) {
      return shared;
    }
    long[] unmatched = layers(map, from, to);
    for (ObjectKey elder : elders(db, key, map.family())) {
      long[] layers = layers(BlockMap.load(db, elder), from, to);
      for (int i = 0; i < unmatched.length; i++) {
        if (unmatched[i] != BlockMap.HOLE && unmatched[i] == layers[i]) {
          shared.computeIfAbsent(elder.inode(), inode -> new BitSet()).set(i);
          unmatched[i] = BlockMap.HOLE;
        }
      }
    }
    return shared;
  }

  /** The copies made just before this one, the newest first, and then the original. */
  private static List<ObjectKey> elders(ReplicaDb db, ObjectKey key, Family family)
      throws IOException {
    List<ObjectKey> all = db.relatives(family);
    List<ObjectKey> elders = new ArrayList<>();
    int own = all.indexOf(key);
    for (int i = own - 1; i >= 0; i--) {
      if (i == 0 || own - i < LOOKS_MAX) {
        elders.add(all.get(i));
      }
    }
    return elders;
  }

  /** The layer of each block. A map that is gone or damaged has only holes. */
  private static long[] layers(@Nullable BlockMap map, long from, long to) throws IOException {
    long[] layers = new long[(int) (to - from)];
    try {
      for (Run run : map == null ? List.<Run>of() : map.runs(from, to)) {
        Arrays.fill(layers, (int) (run.from() - from), (int) (run.to() - from), run.layer());
      }
      return layers;
    } catch (LostLayer e) {
      return layers;
    }
  }
}
