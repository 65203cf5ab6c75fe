package io.lockstep.fs.names;

import io.lockstep.fs.names.LeasedNames.Directory;
import org.jspecify.annotations.Nullable;

/**
 * An open question to the master, with the leases that it proposes. Ended by one call of the {@link
 * NameCache}. Immutable.
 */
public final class PendingLookup {
  final long moment;
  final long directory;

  /** The directory as it was leased when the question began. */
  final @Nullable Directory held;

  /** The lease to propose on the directory that is asked; 0 = none. */
  public final long lease;

  /** The lease to propose on what is found or made; 0 = none. */
  public final long foundLease;

  PendingLookup(
      long moment, long directory, @Nullable Directory held, long lease, long foundLease) {
    this.moment = moment;
    this.directory = directory;
    this.held = held;
    this.lease = lease;
    this.foundLease = foundLease;
  }
}
