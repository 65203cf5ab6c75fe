package io.lockstep.wire.master;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.wire.message.FileReport;
import io.lockstep.wire.message.FileWork;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Counts the work of a mount by file, for {@code lockstep top --files}. Unless the master wants the
 * counts, a call only reads one flag. A full table drops its less busy half, so counts can be too
 * low, but never too high. Guarded by its own lock.
 */
public final class FileCounts {
  /** The most files in one report. */
  public static final int REPORTED_MAX = 32;

  private static final int COUNTED_MAX = 1024;
  private static final int BYTES_PER_OPERATION = 64 * 1024;

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, FileWork.Builder> byInode = new HashMap<>();

  @GuardedBy("lock")
  private long sinceNs;

  private volatile boolean wanted;

  /** How busy a file is. Bytes count, too, because a stream needs few operations. */
  public static double weight(double operations, double bytes) {
    return operations + bytes / BYTES_PER_OPERATION;
  }

  public void add(long inode, int operations, long readBytes, long writtenBytes) {
    if (!wanted || inode == 0) {
      return;
    }
    synchronized (lock) {
      if (byInode.size() == COUNTED_MAX) {
        List<FileWork.Builder> kept = busiest(COUNTED_MAX / 2);
        byInode.clear();
        for (FileWork.Builder file : kept) {
          byInode.put(file.getInode(), file);
        }
      }
      FileWork.Builder file =
          byInode.computeIfAbsent(inode, id -> FileWork.newBuilder().setInode(id));
      file.setOperations(file.getOperations() + operations)
          .setReadBytes(file.getReadBytes() + readBytes)
          .setWrittenBytes(file.getWrittenBytes() + writtenBytes);
    }
  }

  /** Starts or stops counting, as the answer to a renewal says. */
  void setWanted(boolean byMaster, long nowNs) {
    synchronized (lock) {
      if (wanted != byMaster) {
        wanted = byMaster;
        sinceNs = nowNs;
        byInode.clear();
      }
    }
  }

  /** Returns the busiest files since the last report, if they are wanted. */
  Optional<FileReport> takeReport(long nowNs) {
    if (!wanted) {
      return Optional.empty();
    }
    synchronized (lock) {
      FileReport.Builder report = FileReport.newBuilder().setSpanNs(nowNs - sinceNs);
      busiest(REPORTED_MAX).forEach(report::addFiles);
      sinceNs = nowNs;
      byInode.clear();
      return Optional.of(report.build());
    }
  }

  @GuardedBy("lock")
  private List<FileWork.Builder> busiest(int count) {
    return byInode.values().stream()
        .sorted((a, b) -> Double.compare(weightOf(b), weightOf(a)))
        .limit(count)
        .toList();
  }

  private static double weightOf(FileWork.Builder file) {
    return weight(
        (double) file.getOperations(), (double) file.getReadBytes() + file.getWrittenBytes());
  }
}
