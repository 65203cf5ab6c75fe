/**
 * What a mount has open: the handles of programs, and the inodes that the master must keep for
 * them. Any thread may call. The one thread of this package tells the master which inodes were
 * closed.
 */
package io.lockstep.fs.handles;
