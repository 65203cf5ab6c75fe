package io.lockstep.replication.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Clock;
import io.lockstep.core.Range;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Tracks the file sizes that the kernel knows. Such a size is too small after another mount has
 * made the file longer, and that can hide the other mount's bytes in two ways.
 *
 * <p>When a program reads behind that size, the kernel asks for the attributes, and ends the read
 * if the size has not grown. But it ignores the size in an answer while a write of this mount makes
 * the file longer, or if another answer about the file came in between. So the mount first sends a
 * size that may be ignored in another way ({@link KernelCache#raiseSize}).
 *
 * <p>When a program writes behind that size, newer kernels take the gap for a hole, and fill it
 * with zeros in their pages. So the pages are in doubt from the moment at which the kernel hears of
 * bytes that another mount has added. The next write drops them before it is answered.
 *
 * <p>The size is too large after another mount has made the file shorter: see {@link
 * #refusesReadAhead}.
 *
 * <p>Guarded by its own lock.
 */
public final class KernelSizes {
  /** In place of the end of a write. */
  public static final long FAILED = -1;

  /** How long a request may have waited for a thread of the mount. */
  private static final long RECENT_NS = TimeUnit.SECONDS.toNanos(1);

  private static final int FILES_MAX = 4096;
  private static final int REFUSED_MAX = 64;
  private static final int OFFERED_MAX = 8;
  private static final long UNKNOWN = -1;

  private static final class File {
    /** The kernel knows at least this size. */
    private long least;

    private long told = UNKNOWN;

    /** The size that the kernel knows is within these bounds, if {@link #told} is known. */
    private long low;

    private long high;

    /** Up to here, the kernel has heard of the size, and clears nothing that it did not write. */
    private long heard;

    /** The read-aheads that were refused since the kernel was last told a size. */
    private final List<Range> refused = new ArrayList<>();

    /** An answer has raised {@link #heard}, and requests under way may still have the old size. */
    private boolean news;

    /** Whether {@link #changeBegins} was ever called. */
    private boolean announced;

    /** The last sizes that the kernel was offered. It has taken one of them. */
    private final Deque<Long> offered = new ArrayDeque<>(1);

    private boolean doubt;
    private boolean read;
    private boolean written;
    private int writes;
    private boolean changed;
    private long changedNs;

    void offer(long size) {
      offered.remove(size);
      offered.add(size);
      if (offered.size() > OFFERED_MAX) {
        offered.remove();
      }
    }

    void changed(long nowNs) {
      changed = true;
      changedNs = nowNs;
    }

    /** Whether the file is longer than the kernel has heard. If so, its pages are in doubt. */
    boolean reaches(long end) {
      doubt |= end > heard;
      return end > heard;
    }

    boolean hasChangedSince(long sinceNs) {
      return changed && changedNs - sinceNs > 0;
    }
  }

  private final Clock clock;
  private final Supplier<Set<Long>> openNodes;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, File> files = new HashMap<>();

  /** Rises if few files could be forgotten, so that not each new file searches all. */
  @GuardedBy("lock")
  private int forgetAt = FILES_MAX;

  /** Whether there are {@link #forgetAt} files. Written under the lock. */
  private volatile boolean full;

  /**
   * @param openNodes the files that programs have open, which are not forgotten
   */
  public KernelSizes(Clock clock, Supplier<Set<Long>> openNodes) {
    this.openNodes = openNodes;
    this.clock = clock;
  }

  /** A write of the kernel is under way, which ends at this offset. */
  public void writeBegins(long node, long end) {
    maybeForget();
    synchronized (lock) {
      File file = file(node);
      file.writes++;
      file.low = Math.max(file.low, end);
      file.high = Math.max(file.high, end);
      file.doubt |= file.told == UNKNOWN;
      if (!file.doubt) {
        file.heard = Math.max(file.heard, end);
      }
    }
  }

  /**
   * A write of the kernel was answered.
   *
   * @param end the offset behind the written bytes; {@link #FAILED} if the write failed
   */
  public void writeEnded(long node, long end) {
    writeEnded(node, end, 0);
  }

  /**
   * The same, if the kernel may not have known the size before the write. It takes the new one only
   * when the whole system call ends, and hides the other mount's bytes until then.
   *
   * @param formerSizeMax the file was at most this long before the write
   */
  public void writeEnded(long node, long end, long formerSizeMax) {
    synchronized (lock) {
      File file = file(node);
      file.writes--;
      file.written = true;
      // The kernel keeps its old size, and may have cleared pages.
      file.doubt |= end == FAILED;
      file.low = end == FAILED ? 0 : file.low;
      if (formerSizeMax <= file.least) {
        file.least = Math.max(file.least, end);
      }
      file.heard = Math.max(file.heard, end);
      file.offer(file.heard);
      file.changed(clock.nowNs());
    }
  }

  /** An answer tells the kernel this size. The kernel may ignore it. */
  public void told(long node, long size) {
    maybeForget();
    synchronized (lock) {
      File file = file(node);
      file.news |= file.told == UNKNOWN || size > file.heard;
      if (file.told == UNKNOWN || file.reaches(size) || file.writes == 0 || size < file.told) {
        file.heard = size;
      }
      tell(file, size);
    }
  }

  /** The kernel reads into its pages. */
  public void readBegins(long node) {
    synchronized (lock) {
      file(node).read = true;
    }
  }

  /** Whether such a read has begun since the last call. */
  public boolean takeReads(long node) {
    synchronized (lock) {
      File file = file(node);
      boolean read = file.read;
      file.read = false;
      return read;
    }
  }

  /** An answer brings the kernel these bytes. A short answer tells it the size. */
  public void read(long node, Range bytes, boolean endOfFile) {
    synchronized (lock) {
      File file = file(node);
      if (!bytes.isEmpty()) {
        file.reaches(bytes.end());
      }
      if (endOfFile) {
        tell(file, bytes.end());
      }
    }
  }

  /**
   * Whether a read-ahead that has met the end of the file must fail. A kernel that knows a larger
   * size takes the new one from the first short answer, even if that is to a read far behind the
   * end. It ignores the other answers under way, and shows zeros between the two ends. But after a
   * failed read-ahead it asks for one page at a time. No such second read is refused.
   *
   * @param end the offset behind the bytes that were read
   */
  public boolean refusesReadAhead(long node, Range asked, long end) {
    synchronized (lock) {
      File file = file(node);
      boolean refuses =
          (asked.offset() == end || Math.max(file.heard, file.told) > end)
              && file.refused.size() < REFUSED_MAX
              && file.refused.stream().noneMatch(asked::overlaps);
      if (refuses) {
        file.refused.add(asked);
      }
      return refuses;
    }
  }

  private void tell(File file, long size) {
    if (file.told != UNKNOWN && file.told != size) {
      file.changed(clock.nowNs());
    }
    file.low = file.told == UNKNOWN && !file.written ? size : Math.min(file.low, size);
    file.high = Math.max(file.high, size);
    file.told = size;
    file.offer(size);
    file.refused.clear();
    file.least = Math.min(file.least, size);
  }

  /** Whether the kernel has heard of a smaller size only. If so, the pages are in doubt. */
  public boolean hasGrownElsewhere(long node, long size) {
    synchronized (lock) {
      File file = files.get(node);
      return file != null && file.reaches(size);
    }
  }

  /** The same, but also true if the file was forgotten before its open, or at a handover. */
  public boolean mayHaveGrownElsewhere(long node, long size) {
    synchronized (lock) {
      return file(node).reaches(size);
    }
  }

  /** A program begins to change the file, so the kernel has had its earlier answers. */
  public void changeBegins(long node) {
    synchronized (lock) {
      File file = file(node);
      file.news = false;
      file.announced = true;
    }
  }

  /**
   * Whether an unannounced request may carry this size because it is the kernel's own. If no change
   * was ever announced, an earlier process may have offered any smaller size.
   *
   * @param realSize of the file now
   */
  public boolean mayBeOwn(long node, long size, long realSize) {
    synchronized (lock) {
      File file = file(node);
      boolean outgrown = !file.news && size < file.heard;
      return !outgrown && (file.offered.contains(size) || (!file.announced && size <= realSize));
    }
  }

  /** Whether the write under way has to drop the pages. True once for each doubt. */
  public boolean takeDoubt(long node) {
    synchronized (lock) {
      File file = file(node);
      boolean doubt = file.doubt;
      file.doubt = false;
      return doubt;
    }
  }

  /** The kernel has taken this size while no other write could be under way. */
  public void settled(long node, long size) {
    synchronized (lock) {
      File file = file(node);
      file.heard = size;
      tell(file, size);
    }
  }

  /**
   * Whether the kernel may know a smaller size, and may ignore this one.
   *
   * @param askedNs when the kernel's request came; the kernel ignores the answer if the file has
   *     changed since
   */
  public boolean mayIgnore(long node, long size, long askedNs) {
    synchronized (lock) {
      File file = file(node);
      boolean changes = file.writes > 0 || file.hasChangedSince(askedNs - RECENT_NS);
      // A size that is news may be overtaken by an older answer.
      return (changes || size > file.told) && size > file.least;
    }
  }

  /** Whether the kernel may know a larger size. */
  public boolean mayKnowMore(long node, long size) {
    synchronized (lock) {
      File file = files.get(node);
      return file == null || Math.max(file.heard, file.told) > size;
    }
  }

  /** The kernel now knows at least this size. */
  public void raised(long node, long size) {
    synchronized (lock) {
      File file = file(node);
      file.least = Math.max(file.least, size);
      file.high = Math.max(file.high, size);
    }
  }

  /** The kernel takes this size, whatever it has known. */
  public void imposed(long node, long size) {
    synchronized (lock) {
      File file = file(node);
      file.low = size;
      file.high = size;
    }
  }

  /** Whether the kernel may take this offset for the end. To be asked before the write begins. */
  public boolean mayEndAt(long node, long offset) {
    synchronized (lock) {
      File file = file(node);
      return offset >= file.low && (file.told == UNKNOWN || offset <= file.high);
    }
  }

  int count() {
    synchronized (lock) {
      return files.size();
    }
  }

  @GuardedBy("lock")
  private File file(long node) {
    File file = files.get(node);
    if (file == null) {
      file = new File();
      files.put(node, file);
      full = files.size() >= forgetAt;
    }
    return file;
  }

  /** Called without the lock, because it asks which files are open. */
  private void maybeForget() {
    if (!full) {
      return;
    }
    Set<Long> open = openNodes.get();
    synchronized (lock) {
      if (full) {
        forgetSome(open);
        forgetAt = Math.max(FILES_MAX, 2 * files.size());
        full = false;
      }
    }
  }

  /** Files that were written go last: the next write to a forgotten file drops its pages. */
  @GuardedBy("lock")
  private void forgetSome(Set<Long> open) {
    long sinceNs = clock.nowNs() - RECENT_NS;
    Predicate<Map.Entry<Long, File>> idle =
        file ->
            !open.contains(file.getKey())
                && file.getValue().writes == 0
                && !file.getValue().hasChangedSince(sinceNs);
    files.entrySet().removeIf(idle.and(file -> !file.getValue().written));
    if (files.size() >= FILES_MAX / 2) {
      files.entrySet().removeIf(idle);
    }
  }
}
