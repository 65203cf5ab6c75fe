/**
 * Requests the file locks of applications (fcntl and flock) from lockd. {@link
 * io.lockstep.fs.locks.FileLocks} is confined to the agent of its mount, except for the methods
 * that any thread may call. Leases are not here: those on files are in {@code replication}.
 */
package io.lockstep.fs.locks;
