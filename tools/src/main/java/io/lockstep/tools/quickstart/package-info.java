/**
 * Runs a whole cluster on one machine in one directory, and records its processes so that later
 * commands find them. Runs on the caller's thread.
 */
package io.lockstep.tools.quickstart;
