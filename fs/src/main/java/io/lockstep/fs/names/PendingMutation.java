package io.lockstep.fs.names;

import io.lockstep.fs.names.LeasedNames.Directory;
import org.jspecify.annotations.Nullable;

/**
 * A change that this mount has under way. Ended by one call of the {@link NameCache}. Immutable.
 */
public final class PendingMutation {
  final long[] inodes;

  /** For each inode: the leased directory that it is, or that covers it, if there is one. */
  final @Nullable Directory[] held;

  public final PendingLookup ask;

  PendingMutation(long[] inodes, @Nullable Directory[] held, PendingLookup ask) {
    this.inodes = inodes;
    this.held = held;
    this.ask = ask;
  }
}
