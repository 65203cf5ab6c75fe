package io.lockstep.fs.locks;

import io.lockstep.fs.locks.LockSpec.Whose;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;

/**
 * Gives up locks that this mount cannot be sure of. Their descriptors fail from then on. lockd is
 * told to release what it may still count as held: others would wait for it as long as the session
 * lives.
 *
 * <p>Confined to the agent of its {@link FileLocks}, but for the setters of its listeners.
 */
final class AbandonedLocks {
  private final HeldLocks held;
  private final BiConsumer<Whose, Runnable> release;

  /** By owner, the releases that are under way. */
  private final Map<Whose, Integer> releasing = new HashMap<>();

  private final Map<Whose, List<Runnable>> heldBack = new HashMap<>();

  /** Owners whose locks lockd has not been told to release yet. */
  private final Set<Whose> leftovers = new HashSet<>();

  private volatile Consumer<Collection<Long>> onLost = _ -> {};
  private volatile LongConsumer onExclusiveLost = _ -> {};

  /**
   * @param release asks lockd to release all locks of an owner, and runs the task afterwards
   */
  AbandonedLocks(HeldLocks held, BiConsumer<Whose, Runnable> release) {
    this.held = held;
    this.release = release;
  }

  /** Sets the listener for descriptors whose locks are lost. Any thread may call this. */
  void onLost(Consumer<Collection<Long>> listener) {
    onLost = listener;
  }

  void onExclusiveLost(LongConsumer listener) {
    onExclusiveLost = listener;
  }

  /** These descriptors fail. */
  void tellLost(Set<Long> handles) {
    if (!handles.isEmpty()) {
      onLost.accept(handles);
    }
  }

  /** Gives up these locks at once. {@link #release} tells lockd. */
  void lose(Collection<Whose> keys) {
    leftovers.addAll(keys);
    keys.forEach(key -> lose(key, () -> held.forget(key)));
  }

  /**
   * @param forget forgets the locks of the owner, and returns their descriptors
   */
  void lose(Whose key, Supplier<Set<Long>> forget) {
    boolean exclusive = held.pieces(key).stream().anyMatch(piece -> piece.write());
    Set<Long> handles = forget.get();
    tellLost(handles);
    if (exclusive) {
      handles.forEach(onExclusiveLost::accept);
    }
  }

  /** Notes an owner whose locks lockd has to release, though this mount may know of none. */
  void add(Whose key) {
    leftovers.add(key);
  }

  /** Tells lockd to release the locks of one owner, and all others that were given up. */
  void release(Whose key) {
    leftovers.add(key);
    release();
  }

  /** Tells lockd to release everything that was given up. */
  void release() {
    List<Whose> keys = List.copyOf(leftovers);
    leftovers.clear();
    for (Whose key : keys) {
      lose(key, () -> held.forget(key));
      beginRelease(key);
    }
  }

  /** Tells lockd to release the locks of an owner, which this mount has forgotten. */
  void beginRelease(Whose key) {
    release.accept(key, holdBackLocks(key));
  }

  /**
   * Makes new locks of an owner wait for a release. The result is to be run when that has ended.
   */
  Runnable holdBackLocks(Whose key) {
    releasing.merge(key, 1, Integer::sum);
    return () -> {
      if (releasing.compute(key, (_, count) -> count == 1 ? null : count - 1) == null
          && heldBack.containsKey(key)) {
        heldBack.remove(key).forEach(Runnable::run);
      }
    };
  }

  void afterRelease(Whose key, Runnable task) {
    heldBack.computeIfAbsent(key, _ -> new ArrayList<>()).add(task);
  }

  /** Whether a new lock of this owner has to wait: a release under way would take it, unnoticed. */
  boolean isReleasing(Whose key) {
    return releasing.containsKey(key);
  }

  /** lockd holds nothing for a new session. */
  void clear() {
    leftovers.clear();
  }
}
