/**
 * Reads files: from the buffer and from one member in step. {@link
 * io.lockstep.replication.reads.FileReads} blocks the threads of callers.
 */
package io.lockstep.replication.reads;
