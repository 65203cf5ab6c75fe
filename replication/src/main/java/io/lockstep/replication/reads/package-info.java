/**
 * Reads files: from the buffer and from one member in step. {@link
 * io.lockstep.replication.reads.FileReads} blocks the threads of callers.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.replication.reads;
