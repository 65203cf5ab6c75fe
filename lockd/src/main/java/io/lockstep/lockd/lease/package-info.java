/**
 * Leases as a pure state machine: each input carries the time, and each result is a list of
 * effects.
 *
 * <p>{@link io.lockstep.lockd.lease.LeaseTable} is the entry point for leases on inodes, {@link
 * io.lockstep.lockd.lease.NameLeases} for leases on directories. Nothing here uses a lock, a clock
 * or a random number. The caller makes sure that only one thread at a time uses a table.
 */
package io.lockstep.lockd.lease;
