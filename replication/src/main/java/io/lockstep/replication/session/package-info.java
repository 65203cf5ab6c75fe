/**
 * What all files of a mount share: its session with the master, the agent that makes its decisions,
 * and how long its leases are valid. Knows no file.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.replication.session;
