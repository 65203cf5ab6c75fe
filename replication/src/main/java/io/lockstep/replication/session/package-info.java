/**
 * What all files of a mount share: its session with the master, the agent that makes its decisions,
 * and how long its leases are valid. Knows no file.
 */
package io.lockstep.replication.session;
