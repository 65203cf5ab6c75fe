package io.lockstep.fs.kernel;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.fs.calls.OperationLog.Kind;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;

/**
 * Chooses the node of each directory that the kernel looks up, so that no program gets ESTALE when
 * another mount has moved the directory to another parent.
 *
 * <p>The kernel has one place for each directory. At the first lookup in the new parent it moves
 * the directory there, but only if nobody holds the locks for that, as this mount does while it
 * changes the old parent. Otherwise the kernel looks the whole path up once more, and a second
 * failure is ESTALE for the program. The second lookup is therefore answered with another node: the
 * same inode number with an alias in the high bits. The kernel takes that for a new directory, for
 * which it needs no locks. All other lookups get the directory's own node, so the kernel soon moves
 * it, with the working directories of programs in it, and forgets the alias.
 *
 * <p>The kernel does not say that it looks a path up again. A lookup counts as the second one if
 * the same thread was told of a moved directory before, has sent nothing but lookups and questions
 * for attributes since, and none of them about that directory.
 *
 * <p>Guarded by its own lock.
 */
final class MovedDirectories {
  private static final int ALIAS_SHIFT = 48;
  private static final long ALIAS_BITS = -1L << ALIAS_SHIFT;

  /** The highest bit is for nodes in snapshots. */
  private static final long ALIAS_MAX = 0x7FFF;

  private static final int WALKS_MAX = 1024;

  /**
   * A moved directory counts as known after so many uses in its new place. One is not enough: a
   * thread that was told of the old place may run late, and make the kernel move it back.
   */
  static final int USES_UNTIL_KNOWN = 16;

  /** Where a directory was found last. Another parent makes another place. */
  private static final class Place {
    final long node;
    final long parent;

    /** The kernel has the directory here. Otherwise it may still have it elsewhere. */
    boolean known;

    /** How often in a row a thread has used the directory after it was told of this place. */
    int uses;

    /** The node for second lookups; 0 = there was none yet. */
    long alias;

    Place(long node, long parent, boolean known) {
      this.node = node;
      this.parent = parent;
      this.known = known;
    }
  }

  /** A thread that was told of a moved directory. */
  private static final class Walk {
    Place place;

    /** The thread has asked for something else since. */
    boolean wentOn;

    /** The thread was given an alias. */
    boolean second;

    Walk(Place place) {
      this.place = place;
    }
  }

  private final int placesMax;
  private final BooleanSupplier mountsBelow;
  private final Object lock = new Object();

  /** By node. The directory that was not looked up for longest is forgotten first. */
  @GuardedBy("lock")
  private final Map<Long, Place> places = new LinkedHashMap<>(16, 0.75f, true);

  @GuardedBy("lock")
  private final Map<Integer, Walk> walks = new LinkedHashMap<>();

  @GuardedBy("lock")
  private long lastAlias;

  /** Spares most requests the lock. */
  private volatile boolean anyWalks;

  /**
   * @param mountsBelow whether other filesystems are mounted inside this mount. The kernel does not
   *     find them below an alias, so there are no aliases then
   */
  MovedDirectories(int placesMax, BooleanSupplier mountsBelow) {
    this.placesMax = placesMax;
    this.mountsBelow = mountsBelow;
  }

  static long withoutAlias(long node) {
    return isInSnapshot(node) ? node : node & ~ALIAS_BITS;
  }

  /** These use the high bits themselves. Their directories never move. */
  private static boolean isInSnapshot(long node) {
    return node < 0;
  }

  /**
   * A thread finds a directory, or makes it. Returns the node for the answer.
   *
   * @param thread 0 = the kernel does not say which
   * @param directory its node without an alias
   */
  long onFound(int thread, long parent, long directory) {
    if (isInSnapshot(directory)) {
      return directory;
    }
    // All directories below an alias have that alias, so that none has to be moved there.
    long own = directory | (parent & ALIAS_BITS);
    long node = choose(thread, parent, own);
    return node == own || mountsBelow.getAsBoolean() ? own : node;
  }

  private long choose(int thread, long parent, long own) {
    synchronized (lock) {
      Place place = places.get(own);
      if (place == null || place.parent != parent) {
        place = new Place(own, parent, place == null);
        put(places, own, place, placesMax);
      }
      if (place.known || thread == 0) {
        return own;
      }
      Walk walk = walks.get(thread);
      boolean over = walk != null && walk.second && walk.wentOn && walk.place == place;
      if (walk == null || over) {
        put(walks, thread, new Walk(place), WALKS_MAX);
        anyWalks = true;
        return own;
      }
      if (!walk.second && !walk.wentOn) {
        // The kernel had something else under that name, and asks twice before it tries.
        return own;
      }
      if (!walk.second) {
        walk.second = true;
        walk.place = place;
      }
      walk.wentOn = false;
      return alias(place);
    }
  }

  @GuardedBy("lock")
  private long alias(Place place) {
    if (place.alias == 0) {
      lastAlias = lastAlias % ALIAS_MAX + 1;
      place.alias = withoutAlias(place.node) | (lastAlias << ALIAS_SHIFT);
    }
    return place.alias;
  }

  /**
   * Whether the node is a moved directory that a thread was told of, or its new parent. The kernel
   * must not keep their attributes: the questions for them show whether it has moved the directory.
   */
  boolean isWatched(long node) {
    if (!anyWalks) {
      return false;
    }
    synchronized (lock) {
      return walks.values().stream()
          .anyMatch(walk -> walk.place.node == node || walk.place.parent == node);
    }
  }

  /** A thread sends a request about a node. */
  void onRequest(int thread, Kind kind, long node) {
    if (!anyWalks) {
      return;
    }
    synchronized (lock) {
      Walk walk = walks.get(thread);
      if (walk == null) {
        return;
      }
      boolean moved = !walk.second && walk.place.node == node;
      Place last = places.get(node);
      if (moved && last != null) {
        last.uses = isOnlyFoundAt(last) ? last.uses + 1 : 0;
        last.known = last.uses >= USES_UNTIL_KNOWN;
      }
      boolean walking = kind == Kind.LOOKUP || kind == Kind.GETATTR || kind == Kind.READLINK;
      if (moved || !walking) {
        end(thread);
      } else {
        walk.wentOn |= kind != Kind.LOOKUP || walk.place.parent != node;
      }
    }
  }

  /** A thread that was told of an older place may make the kernel move the directory back there. */
  @GuardedBy("lock")
  private boolean isOnlyFoundAt(Place place) {
    return walks.values().stream()
        .filter(walk -> !walk.second && walk.place.node == place.node)
        .allMatch(walk -> walk.place == place);
  }

  @GuardedBy("lock")
  private void end(int thread) {
    walks.remove(thread);
    anyWalks = !walks.isEmpty();
  }

  /** This mount has moved a directory, and the kernel does the same. */
  void onRenamed(long parent, long newParent, long directory) {
    long own = directory | (parent & ALIAS_BITS);
    synchronized (lock) {
      Place before = places.get(own);
      put(places, own, new Place(own, newParent, before == null || before.known), placesMax);
    }
  }

  private static <K, V> void put(Map<K, V> map, K key, V value, int max) {
    map.put(key, value);
    if (map.size() > max) {
      map.remove(map.keySet().iterator().next());
    }
  }
}
