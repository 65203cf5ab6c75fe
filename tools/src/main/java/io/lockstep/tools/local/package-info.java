/**
 * Starts, finds and stops the processes of a cluster that run on this machine, for a quickstart and
 * for a real machine alike. Runs on the caller's thread.
 */
package io.lockstep.tools.local;
