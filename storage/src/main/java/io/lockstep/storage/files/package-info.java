/**
 * Single files and the filesystem beneath them: reads, writes and syncs, holes, extents and the
 * page cache. This package knows nothing of replicas or rows. It has no thread, and runs on the
 * disk agents and their I/O threads.
 */
package io.lockstep.storage.files;
