/**
 * Puts load on any mounted directory and checks every block that is read. Threads write one file
 * through several descriptors, while descriptors are flushed, synced and closed. A read must return
 * the last write, or one that overlaps the read.
 */
package io.lockstep.tools.stress;
