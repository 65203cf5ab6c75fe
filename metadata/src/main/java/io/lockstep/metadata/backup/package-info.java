/**
 * Backups of the master's state: the format of the file, how a backup is taken from a running
 * master, and how a new master's directory is made of it. Everything runs on the caller's thread.
 */
package io.lockstep.metadata.backup;
