/**
 * Runs a whole cluster on one machine in one directory, with a volume and a mount. {@code
 * tools.local} starts its processes. Runs on the caller's thread.
 */
package io.lockstep.tools.quickstart;
