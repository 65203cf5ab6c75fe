package io.lockstep.storage.store;

import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Tells a healing member what the objects of a family, and of its clones, share. Reads stored maps
 * while they may change, so each answer is a hint. Immutable.
 */
public final class Relatives {
  /** Limit of relatives that one answer looks at. */
  private static final int LOOKS_MAX = 32;

  private Relatives() {}

  /** The lowest inode in the family of an object; 0 if it has no family. */
  public static long eldest(ReplicaDb db, ObjectKey key) throws IOException {
    BlockMap map = BlockMap.load(db, key);
    List<ObjectKey> first = map == null ? List.of() : db.relatives(map.family(), 1);
    return first.isEmpty() ? 0 : first.getFirst().inode();
  }

  /**
   * The same inode for the families of all replicas that share layers: the eldest of the lowest
   * set. 0 if the object's family shares none.
   */
  public static long kin(Layers layers, ObjectKey key) throws IOException {
    BlockMap map = BlockMap.load(layers.db(), key);
    List<Family> others = map == null ? List.of() : layers.linked().kinOf(map.family());
    for (Family other : others) {
      boolean lower = Long.compareUnsigned(other.set(), key.set()) < 0;
      List<ObjectKey> first = layers.db().relatives(lower ? other : map.family(), 1);
      if (!first.isEmpty()) {
        return first.getFirst().inode();
      }
    }
    return 0;
  }

  private static Map<ObjectKey, BitSet> matchScrubbedVersions(
      ReplicaDb db, ObjectKey key, BlockMap map, long from, long[] unmatched) throws IOException {
    Map<ObjectKey, BitSet> shared = new LinkedHashMap<>();
    for (ObjectKey olderVersion : olderVersions(db, key, map.family())) {
      long[] layers = layers(BlockMap.load(db, olderVersion), from, from + unmatched.length);
      match(unmatched, olderVersion, layers, shared);
    }
    return shared;
  }

  /**
   * Which of the blocks [from, to) are shared with which lower inode. Bit 0 is block {@code from}.
   * Blocks that no lower inode has are also looked for in other replicas.
   *
   * @param wanted chooses among the objects of other replicas
   */
  public static Map<ObjectKey, BitSet> sharedBlocks(
      Layers layers, ObjectKey key, long from, long to, Predicate<ObjectKey> wanted)
      throws IOException {
    ReplicaDb db = layers.db();
    BlockMap map = BlockMap.load(db, key);
    if (map == null) {
      return Map.of();
    }
    long[] unmatched = layers(map, from, to);
    Map<ObjectKey, BitSet> shared = matchScrubbedVersions(db, key, map, from, unmatched);
    Set<Long> linked = layers.linked().layersOf(map.family());
    for (ObjectKey other : inOtherReplicas(layers, map.family(), wanted)) {
      if (Arrays.stream(unmatched).noneMatch(linked::contains)) {
        break;
      }
      match(unmatched, other, layers(BlockMap.load(db, other), from, to), shared);
    }
    return shared;
  }

  private static void match(
      long[] unmatched, ObjectKey relative, long[] layers, Map<ObjectKey, BitSet> shared) {
    for (int i = 0; i < unmatched.length; i++) {
      if (unmatched[i] != BlockMap.HOLE && unmatched[i] == layers[i]) {
        shared.computeIfAbsent(relative, _ -> new BitSet()).set(i);
        unmatched[i] = BlockMap.HOLE;
      }
    }
  }

  /** The stored checksum of each block, as {@link HealSharedBlocks#sumOf} has them. */
  public static byte[] sums(ReplicaDb db, ObjectKey key, long from, long to)
      throws IOException, Outcome {
    BlockSums stored = new BlockSums(db, key, _ -> {});
    ByteBuffer sums = ByteBuffer.allocate(Math.toIntExact(Integer.BYTES * (to - from)));
    for (long block = from; block < to; block++) {
      sums.putInt(stored.isKnown(block) ? stored.sum(block) : HealSharedBlocks.SUM_OF_ZEROS);
    }
    return sums.array();
  }

  /** Of a family with many objects, the original and an even choice of the copies. */
  private static List<ObjectKey> inOtherReplicas(
      Layers layers, Family family, Predicate<ObjectKey> wanted) throws IOException {
    List<ObjectKey> others = new ArrayList<>();
    for (Family other : layers.linked().kinOf(family)) {
      if (others.size() < LOOKS_MAX && wanted.test(new ObjectKey(other.set(), 1))) {
        List<ObjectKey> all = layers.db().relatives(other).stream().filter(wanted).toList();
        for (int i = 0; i < all.size(); i += 1 + all.size() / (2 * LOOKS_MAX)) {
          others.add(all.get(i));
        }
      }
    }
    return others;
  }

  /** The copies made just before this one, the newest first, and then the original. */
  private static List<ObjectKey> olderVersions(ReplicaDb db, ObjectKey key, Family family)
      throws IOException {
    List<ObjectKey> all = db.relatives(family);
    List<ObjectKey> olderVersions = new ArrayList<>();
    int own = all.indexOf(key);
    for (int i = own - 1; i >= 0; i--) {
      if (i == 0 || own - i < LOOKS_MAX) {
        olderVersions.add(all.get(i));
      }
    }
    return olderVersions;
  }

  /** The layer of each block. A map that is gone or damaged has only holes. */
  private static long[] layers(@Nullable BlockMap map, long from, long to) throws IOException {
    long[] layers = new long[(int) (to - from)];
    try {
      for (Run run : map == null ? List.<Run>of() : map.runs(from, to)) {
        Arrays.fill(layers, (int) (run.from() - from), (int) (run.to() - from), run.layer());
      }
      return layers;
    } catch (LostLayer _) {
      return layers;
    }
  }
}
