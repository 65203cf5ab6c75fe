package io.lockstep.fs.names;

import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The order in which the files and subdirectories of one directory were listed. It is only a hint,
 * so changes do not update it. Confined to the lock of its {@link NameCache}.
 */
final class ListedOrder {
  private static final int ENTRIES_MAX = 1 << 18;

  /** Bounds the work of one walk. Outdated hints may even form a circle. */
  private static final int STEPS_MAX = 2048;

  private static final int DEPTH_MAX = 32;

  private final long directory;
  private final long parent;

  /** Those of subdirectories are negated. */
  private long[] inodes = new long[0];

  private int count;

  ListedOrder(long directory, long parent) {
    this.directory = directory;
    this.parent = parent;
  }

  long parent() {
    return parent;
  }

  void add(List<DirectoryEntry> page) {
    if (count + page.size() > ENTRIES_MAX) {
      return;
    }
    if (count + page.size() > inodes.length) {
      inodes = Arrays.copyOf(inodes, count + count / 2 + page.size());
    }
    for (DirectoryEntry entry : page) {
      inodes[count++] =
          entry.getType() == FileType.DIRECTORY ? -entry.getInode() : entry.getInode();
    }
  }

  /** Returns {@link #count} if the inode is not listed. */
  private int indexOf(long inode) {
    int index = 0;
    while (index < count && Math.abs(inodes[index]) != inode) {
      index++;
    }
    return index;
  }

  /**
   * The file, up to {@code max} files that are listed before it in its directory, and up to as many
   * that a walk meets from there on. The nearest come first. A walk has used the earlier ones
   * already, and a program that goes by age or by name needs them next.
   */
  List<Long> filesAround(long file, int max, LongFunction<@Nullable ListedOrder> orders) {
    int index = indexOf(file);
    if (index == count) {
      return List.of();
    }
    Set<Long> found = new LinkedHashSet<>(List.of(file));
    for (int i = index - 1; i >= Math.max(0, index - max); i--) {
      if (inodes[i] > 0) {
        found.add(inodes[i]);
      }
    }
    found.addAll(walkFrom(file, false, max, orders));
    return List.copyOf(found);
  }

  /**
   * Walks on from an entry, depth first, as find and tar do.
   *
   * @param directories whether to return the directories that are not listed yet, or the files
   * @param orders gives the order of a directory, or null
   */
  List<Long> walkFrom(
      long first, boolean directories, int max, LongFunction<@Nullable ListedOrder> orders) {
    Tour tour = new Tour(directories, max, orders);
    ListedOrder at = this;
    int index = indexOf(first);
    for (int height = 0; at != null && index < at.count && height < DEPTH_MAX; height++) {
      tour.visit(at, height == 0 ? index : index + 1, 0);
      long child = at.directory;
      at = tour.isOver() ? null : orders.apply(at.parent);
      index = at == null ? 0 : at.indexOf(child);
    }
    return List.copyOf(tour.found);
  }

  private static final class Tour {
    final boolean directories;
    final int max;
    final LongFunction<@Nullable ListedOrder> orders;
    final Set<Long> found = new LinkedHashSet<>();
    int steps;

    Tour(boolean directories, int max, LongFunction<@Nullable ListedOrder> orders) {
      this.directories = directories;
      this.max = max;
      this.orders = orders;
    }

    boolean isOver() {
      return found.size() == max || steps >= STEPS_MAX;
    }

    void visit(ListedOrder order, int from, int depth) {
      for (int i = from; i < order.count && depth < DEPTH_MAX && !isOver(); i++) {
        steps++;
        boolean isDirectory = order.inodes[i] < 0;
        long inode = Math.abs(order.inodes[i]);
        ListedOrder below = isDirectory ? orders.apply(inode) : null;
        if (below != null) {
          visit(below, 0, depth + 1);
        } else if (isDirectory == directories) {
          found.add(inode);
        }
      }
    }
  }
}
