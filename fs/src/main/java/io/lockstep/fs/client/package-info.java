/**
 * Builds the parts of a mount below the kernel, and keeps their session open. The mount process and
 * the simulator both use it. The events of a session run on the mount's agent; the thread {@code
 * session} replaces one that has ended.
 */
package io.lockstep.fs.client;
