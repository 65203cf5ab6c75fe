/**
 * Copies a file or tree back from {@code .snapshots}. It uses only the mount, so it needs no secret
 * of the cluster, and has just the rights of its user. Runs on the main thread, except for syncs.
 */
package io.lockstep.tools.undelete;
