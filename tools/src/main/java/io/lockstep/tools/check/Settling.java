package io.lockstep.tools.check;

import io.lockstep.core.Outcome;

/** The port through which a check repairs sizes. */
public interface Settling {
  /** Has the master take the size of a file from its members, before the next lease on it (P1). */
  void settle(long inode, long set) throws Outcome;
}
