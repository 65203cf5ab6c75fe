/**
 * The mount points of this machine: whether kernel and options allow a mount, whether a mount
 * works, and which processes serve or use it. Runs on the caller's thread.
 */
package io.lockstep.tools.mounts;
