package io.lockstep.simulation.cluster;

import io.lockstep.core.Range;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.simulation.world.SimHost;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * A model of the pages that Linux keeps of one mount's files. They stay until the mount drops them
 * (P12), or an open does not keep them (P20). Confined to the thread of the simulation and the
 * fibers of its mount.
 */
public final class ModelPages {
  public static final int PAGE_BYTES = 4096;

  /** How long a notice takes, so that reads can begin meanwhile. */
  private static final long NOTICE_NS = 2_000_000;

  /** A read under way. */
  public interface Read {
    void end(int offset, byte[] bytes);
  }

  /** By inode, and by the offset of the read that has filled them. */
  private final Map<Long, Map<Integer, byte[]>> pages = new HashMap<>();

  private final Map<Long, Integer> descriptors = new HashMap<>();

  private record Lock(long inode, Range pages, CompletableFuture<Void> ended) {}

  private final List<Lock> locks = new ArrayList<>();

  private final Set<Long> everLocked = new HashSet<>();
  private final SimHost host;

  ModelPages(SimHost host) {
    this.host = host;
  }

  /** Keeps the pages of a read locked, until the caller runs the result. */
  public Runnable lock(long inode, Range range) {
    Lock lock = new Lock(inode, range, new CompletableFuture<>());
    locks.add(lock);
    everLocked.add(inode);
    return () -> {
      locks.remove(lock);
      lock.ended.complete(null);
    };
  }

  /**
   * A drop that the mount asks for. It waits for each locked page that the mount does not spare.
   */
  void dropOnNotice(long inode, WaitingRequests spared, Runnable dropped) {
    if (everLocked.contains(inode)) {
      host.after(NOTICE_NS, "notice", () -> dropUnlocked(inode, spared, dropped));
    } else {
      dropUnlocked(inode, spared, dropped);
    }
  }

  private void dropUnlocked(long inode, WaitingRequests spared, Runnable dropped) {
    drop(inode);
    CompletableFuture<?>[] awaited =
        locks.stream()
            .filter(lock -> lock.inode == inode && !spared.reads().contains(lock.pages))
            .map(Lock::ended)
            .toArray(CompletableFuture<?>[]::new);
    CompletableFuture<?> _ = CompletableFuture.allOf(awaited).thenRun(dropped);
  }

  public void onOpened(long inode, boolean keepsPages) {
    descriptors.merge(inode, 1, Integer::sum);
    if (!keepsPages) {
      drop(inode);
    }
  }

  public void onClosed(long inode) {
    descriptors.merge(inode, -1, Integer::sum);
  }

  public boolean isOpen(long inode) {
    return descriptors.getOrDefault(inode, 0) > 0;
  }

  /** Also drops what the reads under way will bring: a real kernel waits for them. */
  public void drop(long inode) {
    pages.remove(inode);
  }

  public Read beginRead(long inode) {
    Map<Integer, byte[]> filled = pages.computeIfAbsent(inode, _ -> new TreeMap<>());
    return (offset, bytes) -> {
      if (bytes.length > 0) {
        filled.putIfAbsent(offset, bytes);
      }
    };
  }

  /** What a program could read without a request, by offset. */
  public Map<Integer, byte[]> readable(long inode) {
    return isOpen(inode) ? pages.getOrDefault(inode, Map.of()) : Map.of();
  }
}
