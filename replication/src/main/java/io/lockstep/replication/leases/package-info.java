/**
 * The leases of files: when the mount asks lockd for one, what runs under it, and when it goes
 * back. {@link io.lockstep.replication.eagerlock.EagerLock} decides, and {@link
 * io.lockstep.replication.leases.FileLease} executes. Confined to the replication agent.
 */
package io.lockstep.replication.leases;
