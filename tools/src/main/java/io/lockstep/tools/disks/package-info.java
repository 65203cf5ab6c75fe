/**
 * What lies on the disks of this machine, whatever its settings say: whose data a directory has,
 * and what a mount hides. Runs on the caller's thread.
 */
package io.lockstep.tools.disks;
