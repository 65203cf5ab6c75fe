package io.lockstep.fs.handover;

import io.lockstep.fs.fuse.KernelRequest;
import io.lockstep.replication.pages.KernelCache;
import java.io.IOException;

/** What a successor asks of the kernel before it serves. {@link Device} says how. */
interface KernelLink extends KernelCache.Invalidation {
  /** Whether the kernel still waits for the answer to a request. */
  boolean isAwaited(KernelRequest request);

  /** Answers a request with EIO. */
  void refuse(KernelRequest request);

  /** Receives a request that has queued; false if there is none. */
  boolean tryReceive(RequestSlot into) throws IOException;

  /** Makes reads of requests wait. */
  void block();
}
