package io.lockstep.fs.fuse;

import io.lockstep.fs.kernel.ProcessTree;
import io.lockstep.fs.kernel.ProgramDescriptor;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Tells whether a process shares an open file whose lock is lost, because it has inherited or
 * received the descriptor (P32).
 *
 * <p>Linux shows the inode of a descriptor, but not its handle. So each descriptor of the locked
 * file counts as the lost one, unless a sound handle explains it. A handle explains one open file
 * in each of its users, and the copies of that in other processes.
 *
 * <p>Guarded by its concurrent maps.
 */
final class LockSharers {
  /** A process without such a descriptor is not searched again for so long. */
  private static final long CLEARED_NS = TimeUnit.SECONDS.toNanos(1);

  private static final int CLEARED_MAX = 4096;
  private static final int USERS_MAX = 16;

  /**
   * @param users the last threads that have opened it, locked through it, or got it from a parent
   * @param sharers those that had a lost descriptor when it was opened. It explains nothing for
   *     them, because they may have closed it before its RELEASE is here.
   */
  private record Handle(long inode, int opener, List<Integer> users, List<Integer> sharers) {
    Handle usedBy(int thread) {
      return users.contains(thread)
          ? this
          : new Handle(
              inode,
              opener,
              Stream.concat(Stream.of(thread), users.stream()).limit(USERS_MAX).toList(),
              sharers);
    }

    Handle withoutSharer(int thread) {
      return new Handle(
          inode,
          opener,
          users,
          sharers.stream().filter(each -> !ProcessTree.isSameProcess(thread, each)).toList());
    }

    boolean explains(int thread) {
      Predicate<Integer> same = each -> ProcessTree.isSameProcess(thread, each);
      return (same.test(opener) || users.stream().anyMatch(same))
          && sharers.stream().noneMatch(same);
    }
  }

  private record Search(int thread, long inode) {}

  private record Key(long inode, long handle) {}

  private final MountDescriptors descriptors;
  private final LongPredicate isLost;
  private final LongSupplier nowNs;
  private final Map<Long, Handle> handles = new ConcurrentHashMap<>();

  /** Finds the handles of one file. */
  private final NavigableSet<Key> keys =
      new ConcurrentSkipListSet<>(
          Comparator.comparingLong(Key::inode).thenComparingLong(Key::handle));

  /** When each search has found nothing. Replaced as a whole, which voids searches under way. */
  private volatile Map<Search, Long> cleared = new ConcurrentHashMap<>();

  /**
   * @param isLost whether a handle has lost an exclusive lock
   */
  LockSharers(MountDescriptors descriptors, LongPredicate isLost, LongSupplier nowNs) {
    this.descriptors = descriptors;
    this.isLost = isLost;
    this.nowNs = nowNs;
  }

  /** Called before the program has the descriptor. */
  void onOpened(long handle, long inode, int thread, boolean hasLostLock) {
    List<Integer> sharers =
        hasLostLock
            ? Stream.concat(Stream.of(thread), ProcessTree.children(thread).stream())
                .filter(each -> shares(each, inode))
                .toList()
            : List.of();
    keys.add(new Key(inode, handle));
    handles.put(handle, new Handle(inode, thread, List.of(thread), sharers));
  }

  /** The handle may be from before a handover. */
  void onLocking(long handle, long inode, int thread) {
    descriptors.findMount();
    keys.add(new Key(inode, handle));
    handles.compute(
        handle,
        (_, known) ->
            known == null
                ? new Handle(inode, thread, List.of(thread), List.of())
                : known.usedBy(thread));
  }

  /** A descriptor of a file with a lost lock is closed, perhaps after it was passed on. */
  void onClosed(long handle, long inode, int thread) {
    if (isLost.test(handle)) {
      handlesOf(inode)
          .forEach((id, other) -> handles.replace(id, other, other.withoutSharer(thread)));
    } else {
      // The next holder may be forking into the background.
      for (int child : ProcessTree.children(thread)) {
        handles.computeIfPresent(handle, (_, known) -> known.usedBy(child));
      }
    }
    searchAnew();
  }

  void onReleased(long handle) {
    Handle released = handles.remove(handle);
    if (released != null) {
      keys.remove(new Key(released.inode, handle));
    }
  }

  private Map<Long, Handle> handlesOf(long inode) {
    Map<Long, Handle> found = new HashMap<>();
    for (Key key : keys.subSet(new Key(inode, 0), new Key(inode, Long.MAX_VALUE))) {
      Handle handle = handles.get(key.handle);
      if (handle != null) {
        found.put(key.handle, handle);
      }
    }
    return found;
  }

  int opener(long handle, int unknown) {
    Handle known = handles.get(handle);
    return known == null ? unknown : known.opener;
  }

  void searchAnew() {
    cleared = new ConcurrentHashMap<>();
  }

  /**
   * Whether the process of this thread has a descriptor of the file that nothing sound explains.
   */
  boolean shares(int thread, long inode) {
    Map<Search, Long> known = cleared;
    Search search = new Search(thread, inode);
    Long clearedNs = known.get(search);
    if (clearedNs != null && nowNs.getAsLong() - clearedNs < CLEARED_NS) {
      return false;
    }
    List<Integer> lineage = ProcessTree.lineage(thread);
    // A handle that is opened or released during the search must still explain its descriptor.
    Map<Long, Handle> sound = soundHandles(inode);
    List<ProgramDescriptor> open = descriptors.of(thread, inode);
    sound.putAll(soundHandles(inode));
    if (!areExplained(thread, lineage, open, sound.values())) {
      return true;
    }
    if (known.size() >= CLEARED_MAX) {
      known.clear();
    }
    known.put(search, nowNs.getAsLong());
    return false;
  }

  private Map<Long, Handle> soundHandles(long inode) {
    Map<Long, Handle> sound = handlesOf(inode);
    sound.keySet().removeIf(isLost::test);
    return sound;
  }

  private boolean areExplained(
      int thread, List<Integer> lineage, List<ProgramDescriptor> open, Collection<Handle> sound) {
    long own = countOwn(thread, sound);
    if (open.size() <= own) {
      return true;
    }
    long inherited =
        sound.stream()
            .filter(handle -> !handle.explains(thread) && !handle.sharers.contains(thread))
            .filter(handle -> isCopied(handle, open, sound) || hasEndingUser(handle, lineage))
            .count();
    return open.size() <= own + inherited;
  }

  /** A parent that exits loses its descriptors before {@link #onClosed} hears of that. */
  private static boolean hasEndingUser(Handle handle, List<Integer> lineage) {
    return lineage.stream()
        .anyMatch(each -> handle.users.contains(each) && ProgramDescriptor.of(each).isEmpty());
  }

  private static long countOwn(int thread, Collection<Handle> sound) {
    return sound.stream().filter(handle -> handle.explains(thread)).count();
  }

  /** Whether a user of the handle has one of these open files, too, and only sound ones. */
  private boolean isCopied(Handle handle, List<ProgramDescriptor> open, Collection<Handle> sound) {
    for (int user : handle.users) {
      List<ProgramDescriptor> theirs = descriptors.of(user, handle.inode);
      if (theirs.size() <= countOwn(user, sound)
          && open.stream()
              .anyMatch(copy ->
                  theirs.stream()
                      .anyMatch(first -> MountDescriptors.isSameOpenFile(copy, first)))) {
        return true;
      }
    }
    return false;
  }
}
