package io.lockstep.lockd.server;

/**
 * Observes the leases on files that lockd grants. Called on the lockd agent, which it must not
 * block.
 */
public interface GrantListener {
  /** Also called for each repeat of a granted request. */
  void onGranted(long inode, long session, boolean exclusive);
}
