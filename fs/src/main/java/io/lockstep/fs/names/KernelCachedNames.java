package io.lockstep.fs.names;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Records which names of directories the kernel may keep (P14). Without them, each part of each
 * path costs a request.
 *
 * <p>A name cannot be taken back, so it is lent only for a moment. The attributes of its parent
 * guard it: the kernel needs them before it uses any name in that parent, and they can be taken
 * back. So the mount shows them only when each name that the kernel may have there is right.
 *
 * <p>Neither notice of FUSE is safe for names. That for one name takes the lock of its directory,
 * which a create may hold while it waits for the other mount. FUSE_NOTIFY_INC_EPOCH makes the
 * kernel detach what is mounted below them.
 *
 * <p>The kernel counts the moment from when the asking thread runs again. The next question of that
 * thread proves that it has, and so does its exit.
 *
 * <p>Only names that paths go through are lent. Others would save little, and one that changes
 * hands, such as a lock made by mkdir, would hold up its whole parent each time.
 *
 * <p>Guarded by its own lock.
 */
public final class KernelCachedNames {
  public static final long LENT_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** The kernel counts in ticks of up to 10 ms, and rounds up. */
  private static final long TICKS_NS = TimeUnit.MILLISECONDS.toNanos(50);

  /** A thread that has its answer and asks nothing more has run again after this. */
  private static final long WAKING_NS = TimeUnit.SECONDS.toNanos(2);

  /** The kernel may keep an answer for so much longer than the answer says. */
  public static final long LATE_NS_MAX = WAKING_NS + TICKS_NS;

  private static final int DIRECTORIES_MAX = 4096;
  private static final int CACHE_TIMEOUTS_PER_DIRECTORY_MAX = 64;

  /** A name in a directory. */
  public record Place(long parent, ByteString name) {}

  /** The name of a directory. */
  public record Name(Place place, long inode) {}

  private static final class CachedEntry {
    long endNs;

    CachedEntry(long endNs) {
      this.endNs = endNs;
    }

    boolean isOver(long nowNs) {
      return endNs - nowNs <= 0;
    }
  }

  /** Where the kernel may have a cached entry. A name that moves has two such places. */
  private record Kept(Name name, CachedEntry cachedEntry) {}

  /** A rename of this mount, with what the kernel has before and after it. */
  public record Move(Place from, Place to, List<Kept> before, List<Kept> after) {}

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, List<Kept>> byParent = new HashMap<>();

  @GuardedBy("lock")
  private final List<Move> moves = new ArrayList<>();

  /** By thread: its cached entry, if it has asked nothing since. */
  @GuardedBy("lock")
  private final Map<Integer, Kept> waking = new HashMap<>();

  /** The directories in which a name was looked up since {@link #sweptNs}. */
  @GuardedBy("lock")
  private final Set<Long> recent = new HashSet<>();

  @GuardedBy("lock")
  private long sweptNs;

  public KernelCachedNames(long nowNs) {
    this.sweptNs = nowNs;
  }

  /** The kernel looks a name up in this directory. */
  public void onPassed(long directory, long nowNs) {
    synchronized (lock) {
      maybeSweep(nowNs);
      if (recent.size() < DIRECTORIES_MAX) {
        recent.add(directory);
      }
    }
  }

  /** Notes that the kernel gets this name to keep. False unless a path has just gone through it. */
  public boolean tryLend(int thread, Name name, long nowNs) {
    synchronized (lock) {
      maybeSweep(nowNs);
      // The kernel passes a directory without a lookup while it keeps the next name.
      boolean passed = recent.contains(name.inode) || !in(name.inode).isEmpty();
      if (!passed
          || isMoving(name.place)
          || in(name.place.parent).size() >= CACHE_TIMEOUTS_PER_DIRECTORY_MAX) {
        return false;
      }
      Kept kept = new Kept(name, new CachedEntry(nowNs + WAKING_NS + LENT_NS + TICKS_NS));
      add(kept);
      waking.put(thread, kept);
      return true;
    }
  }

  @GuardedBy("lock")
  private boolean isMoving(Place place) {
    return moves.stream().anyMatch(move -> move.from.equals(place) || move.to.equals(place));
  }

  @GuardedBy("lock")
  private List<Kept> in(long parent) {
    return byParent.getOrDefault(parent, List.of());
  }

  @GuardedBy("lock")
  private List<Kept> at(Place place) {
    return in(place.parent).stream().filter(kept -> kept.name.place.equals(place)).toList();
  }

  @GuardedBy("lock")
  private void add(Kept kept) {
    byParent.computeIfAbsent(kept.name.place.parent, _ -> new ArrayList<>()).add(kept);
  }

  @GuardedBy("lock")
  private void remove(Kept kept) {
    List<Kept> all = byParent.get(kept.name.place.parent);
    if (all != null) {
      all.remove(kept);
    }
  }

  @GuardedBy("lock")
  private void maybeSweep(long nowNs) {
    if (nowNs - sweptNs >= LENT_NS) {
      sweptNs = nowNs;
      recent.clear();
      byParent.values().forEach(all -> all.removeIf(kept -> kept.cachedEntry.isOver(nowNs)));
      byParent.values().removeIf(List::isEmpty);
      waking.values().removeIf(kept -> kept.cachedEntry.isOver(nowNs));
    }
  }

  /** A thread asks a question, so it has taken all its earlier answers. */
  public void onQuestion(int thread, long nowNs) {
    synchronized (lock) {
      Kept kept = waking.remove(thread);
      if (kept != null) {
        kept.cachedEntry.endNs = nowNs + LENT_NS + TICKS_NS;
      }
    }
  }

  /** The threads that have got a name, and have asked nothing since. */
  public List<Integer> silentThreads() {
    synchronized (lock) {
      return List.copyOf(waking.keySet());
    }
  }

  /** A thread has exited at some earlier time, so it has taken all its answers. */
  public void onExited(int thread, long nowNs) {
    synchronized (lock) {
      Kept kept = waking.get(thread);
      if (kept != null && !kept.cachedEntry.isOver(nowNs + LENT_NS + TICKS_NS)) {
        onQuestion(thread, nowNs);
      }
    }
  }

  /**
   * The kernel moves its copy of a name to where a lookup has found the directory. A thread that
   * has yet to take its answer then starts the time of its cached entry there.
   */
  public void onFound(Name found) {
    synchronized (lock) {
      for (Kept late : waking.values()) {
        if (late.name.inode == found.inode) {
          Kept moved = new Kept(found, late.cachedEntry);
          remove(moved);
          add(moved);
        }
      }
    }
  }

  /** The names that the kernel may have in a directory. */
  public Set<Name> in(long parent, long nowNs) {
    synchronized (lock) {
      Set<Name> names = new LinkedHashSet<>();
      for (Kept kept : in(parent)) {
        if (!kept.cachedEntry.isOver(nowNs)) {
          names.add(kept.name);
        }
      }
      return names;
    }
  }

  /** The kernel forgets a name, because this mount has removed it. */
  public void onRemoved(Place place) {
    synchronized (lock) {
      at(place).forEach(this::remove);
    }
  }

  /**
   * This mount begins a rename. The kernel will move whatever it has under the name, with the time
   * that is left of it. Until {@link #endMove}, that counts as lent in both places.
   */
  public Move beginMove(Place from, Place to, boolean exchange) {
    synchronized (lock) {
      List<Kept> before = Stream.concat(at(from).stream(), at(to).stream()).toList();
      List<Kept> after = new ArrayList<>();
      for (Kept kept : before) {
        boolean source = kept.name.place.equals(from);
        if (source || exchange) {
          after.add(new Kept(new Name(source ? to : from, kept.name.inode), kept.cachedEntry));
        }
      }
      after.forEach(this::add);
      Move move = new Move(from, to, before, after);
      moves.add(move);
      return move;
    }
  }

  public void endMove(Move move, boolean moved) {
    synchronized (lock) {
      moves.remove(move);
      (moved ? move.before : move.after).forEach(this::remove);
    }
  }
}
