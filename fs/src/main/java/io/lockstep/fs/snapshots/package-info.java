/**
 * What a mount shows of snapshots: their trees, files and inode numbers, and the cache and
 * read-ahead of a mounted snapshot. Any thread may call.
 */
package io.lockstep.fs.snapshots;
