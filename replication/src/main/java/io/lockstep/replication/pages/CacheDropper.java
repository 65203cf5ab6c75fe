package io.lockstep.replication.pages;

import java.util.function.Consumer;

/** Makes the kernel drop its pages of a file before the mount releases the lease (P12). */
public interface CacheDropper {
  /** No kernel caches. */
  CacheDropper NONE = (_, _, dropped) -> dropped.run();

  /**
   * Called on the agent, which it must not block. {@code dropped} runs once, on any thread, when
   * the kernel has no readable pages of the file left but those of requests in {@code waiting}. If
   * there is no place or no thread for the call, {@code dropped} never runs, and the caller must
   * ask again.
   *
   * @param waiting requests that are answered only under a later lease: to wait for their pages
   *     would be a deadlock
   */
  void drop(long inode, WaitingRequests waiting, Runnable dropped);

  /**
   * Has the kernel write back all that programs have stored through mappings of the file, however
   * many leases that takes. Must not block either.
   *
   * @param fetched runs once, on any thread; false = the kernel may still hold stores back
   */
  default void fetchStores(long inode, Consumer<Boolean> fetched) {
    drop(inode, WaitingRequests.NONE, () -> fetched.accept(true));
  }

  /** As {@link #fetchStores}, but only waits for the write-backs that the kernel has begun. */
  default void awaitWriteBacks(long inode, Consumer<Boolean> served) {
    served.accept(true);
  }
}
