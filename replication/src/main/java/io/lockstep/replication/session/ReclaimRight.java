package io.lockstep.replication.session;

import java.util.function.Consumer;

/**
 * What the files of a mount need to know of its session and its file locks to keep their work
 * through an outage (P32). Called on the agent, but for what says otherwise.
 */
public interface ReclaimRight {
  /** For a mount that loses its work when its leases run out. */
  ReclaimRight NONE =
      new ReclaimRight() {
        @Override
        public boolean keepsWork() {
          return false;
        }

        @Override
        public void mayArriveLate(long acceptedNs, long endedInTerm, Consumer<Boolean> then) {
          then.accept(false);
        }

        @Override
        public void onWorkLost(long inode) {}
      };

  /** By any thread. Whether the mount only pauses when its leases run out. */
  boolean keepsWork();

  /**
   * Asks whether work may still be sent that other mounts could miss for a while. It may not if
   * this mount has released a file lock since, and another mount has taken that lock. Ask when the
   * lease is held again, so that later readers have to wait for the work.
   *
   * @param acceptedNs not later than the return of the oldest call whose work is unsent
   * @param endedInTerm if the lease has ended before its session: the last term of lockd that had
   *     it; else 0
   * @param then runs on the agent; at once if no lock was released since
   */
  void mayArriveLate(long acceptedNs, long endedInTerm, Consumer<Boolean> then);

  /** Kept work on this file was dropped, so the holders of its locks must not go on. */
  void onWorkLost(long inode);
}
