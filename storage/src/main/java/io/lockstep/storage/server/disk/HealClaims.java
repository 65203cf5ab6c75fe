package io.lockstep.storage.server.disk;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The objects of a replica whose heal has asked a source for its state, and has not begun yet: at
 * most one for each running repair. Settling or deleting ends a claim, because the answer may
 * describe a copy that has been replaced since (P10). Guarded by its concurrent set.
 */
public final class HealClaims {
  private final Set<Long> inodes = ConcurrentHashMap.newKeySet();

  public void claim(long inode) {
    inodes.add(inode);
  }

  public boolean holds(long inode) {
    return inodes.contains(inode);
  }

  public void end(long inode) {
    inodes.remove(inode);
  }

  public void endAll() {
    inodes.clear();
  }
}
