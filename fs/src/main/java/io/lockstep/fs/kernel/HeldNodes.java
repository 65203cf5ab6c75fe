package io.lockstep.fs.kernel;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.HeldInodes;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Lets the roots of bind mounts, and fifos, outlive their names (P15). The kernel uses both without
 * opening them, so the master would delete them a few seconds after their last name.
 *
 * <p>A fifo is held for as long as the kernel knows it. That would not do for files: the kernel
 * forgets one that another mount has removed only when its memory is scarce, and the file's space
 * would stay in use. So the roots of bind mounts are searched for, after lookups.
 *
 * <p>Guarded by its concurrent set, but {@link #onTick} is confined to one thread.
 */
public final class HeldNodes {
  /** Shorter than the time for which the master keeps a file without a name. */
  public static final long TICK_NS = 1_000_000_000;

  /** Of fifos, and of roots. Further ones are deleted like files that nobody has open. */
  private static final int HELD_MAX = 4096;

  /** A program may take a moment between its lookup and its bind mount. */
  private static final int SEARCHES_AFTER_LOOKUP = 3;

  /** An umount sends no request, so the search is also repeated after so many ticks. */
  private static final int TICKS_BETWEEN_SEARCHES = 3;

  /** What a mount notes of held inodes for its successor (P17). By default, nothing. */
  public interface Notes {
    /** The inodes that an earlier process has held, and whether each is a fifo. */
    default Map<Long, Boolean> inheritedHolds() {
      return Map.of();
    }

    default void onHeld(long inode, boolean fifo) {}

    default void onUnheld(long inode) {}
  }

  private final HeldInodes inodes;
  private final Notes notes;
  private final Set<Long> fifos = ConcurrentHashMap.newKeySet();
  private final Set<Long> held = new HashSet<>();

  /** Those that the master has refused. */
  private final Set<Long> gone = new HashSet<>();

  private List<Long> roots = List.of();
  private volatile int searchesDue = 1;
  private long ticks;

  public HeldNodes(HeldInodes inodes, Notes notes) {
    this.inodes = inodes;
    this.notes = notes;
    notes.inheritedHolds().forEach(this::inherit);
  }

  private void inherit(long inode, boolean fifo) {
    held.add(inode);
    if (fifo) {
      fifos.add(inode);
    }
  }

  /** The kernel has looked this inode up, or made it. */
  public void onFound(Attributes found) {
    if (searchesDue < SEARCHES_AFTER_LOOKUP) {
      searchesDue = SEARCHES_AFTER_LOOKUP;
    }
    if (found.getType() == FileType.FIFO && fifos.size() < HELD_MAX) {
      fifos.add(found.getInode());
    }
  }

  /** The kernel has forgotten this inode. */
  public void onForgotten(long inode) {
    fifos.remove(inode);
  }

  /** Holds what is new, and releases what is over. May wait for the master. */
  public void onTick(Supplier<Set<Long>> search) {
    int due = searchesDue;
    if (due > 0 || (!roots.isEmpty() && ++ticks % TICKS_BETWEEN_SEARCHES == 0)) {
      searchesDue = Math.max(0, due - 1);
      roots = search.get().stream().sorted().limit(HELD_MAX).toList();
    }
    Set<Long> wanted = new HashSet<>(fifos);
    wanted.addAll(roots);
    gone.retainAll(wanted);
    for (long inode : List.copyOf(held)) {
      if (!wanted.contains(inode)) {
        held.remove(inode);
        notes.onUnheld(inode);
        inodes.release(inode);
      }
    }
    wanted.stream()
        .filter(each -> !held.contains(each) && !gone.contains(each))
        .forEach(this::hold);
  }

  private void hold(long inode) {
    try {
      inodes.hold(inode);
      held.add(inode);
      notes.onHeld(inode, fifos.contains(inode));
    } catch (Outcome e) {
      if (e.code().advice() != ErrorCode.Advice.RETRY) {
        gone.add(inode);
      }
    }
  }
}
