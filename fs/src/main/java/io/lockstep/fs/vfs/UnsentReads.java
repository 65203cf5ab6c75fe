package io.lockstep.fs.vfs;

import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.MarkRead;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.Inodes;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The reads that move access times, until the master has them (P61).
 *
 * <p>An open counts as a read, because the kernel may serve the reads itself. But the attributes
 * show it only from the first read or the close on: {@code cp -p} and {@code tar} ask an open file
 * for the access time that they preserve.
 *
 * <p>Guarded by its concurrent map.
 */
final class UnsentReads {
  /**
   * @param sinceNs when the inode began to wait here, by the monotonic clock
   */
  private record Unsent(MarkRead.Read read, long sinceNs, boolean shown) {}

  private final Map<Long, Unsent> byInode = new ConcurrentHashMap<>();

  /**
   * @param atime that the mount shows now; null = unknown
   */
  void add(long inode, Timestamp time, @Nullable Timestamp atime, long nowNs) {
    MarkRead.Read.Builder read = MarkRead.Read.newBuilder().setInode(inode).setTime(time);
    if (atime != null) {
      read.setAtime(atime);
    }
    byInode.merge(inode, new Unsent(read.build(), nowNs, false), UnsentReads::join);
  }

  private static Unsent join(Unsent first, Unsent next) {
    // The master does not have the time that the first read has made this mount show.
    MarkRead.Read read =
        next.read.getAtime().equals(first.read.getTime())
            ? first.read.toBuilder().setTime(next.read.getTime()).build()
            : next.read;
    return new Unsent(read, first.sinceNs, first.shown);
  }

  /** False if no read of the inode waits. */
  boolean tryShow(long inode) {
    Unsent unsent = byInode.get(inode);
    if (unsent != null && !unsent.shown) {
      byInode.computeIfPresent(inode, (_, now) -> new Unsent(now.read, now.sinceNs, true));
    }
    return unsent != null;
  }

  Attributes overlay(Attributes inode) {
    Unsent unsent = byInode.get(inode.getInode());
    return unsent != null && unsent.shown ? Inodes.afterRead(inode, unsent.read) : inode;
  }

  /** A program sets the access time, which earlier reads must not move again. */
  void forget(long inode) {
    byInode.remove(inode);
  }

  int count() {
    return byInode.size();
  }

  /** Up to {@code max} reads that have waited since this time, or longer. */
  List<MarkRead.Read> waitingSince(long sinceNs, int max) {
    return byInode.values().stream()
        .filter(unsent -> sinceNs - unsent.sinceNs >= 0)
        .limit(max)
        .map(Unsent::read)
        .toList();
  }

  /** A later read of the inode goes on waiting. */
  void onSent(MarkRead.Read read) {
    byInode.computeIfPresent(read.getInode(), (_, now) -> now.read.equals(read) ? null : now);
  }
}
