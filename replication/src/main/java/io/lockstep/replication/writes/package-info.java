/**
 * Writes files: sends the buffer to all members, makes writes durable, clears dirty marks, and
 * tells the master size and times. {@link io.lockstep.replication.writes.FileWrites} puts together
 * what one file needs. Confined to the replication agent.
 */
package io.lockstep.replication.writes;
