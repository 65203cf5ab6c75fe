/**
 * Makes the pieces of a large file act as one (P26). Start at {@link
 * io.lockstep.replication.segments.SegmentedFile}. Calls run on their own threads, each under a
 * hold of the file's lease; the replication agent owns the holds.
 */
package io.lockstep.replication.segments;
