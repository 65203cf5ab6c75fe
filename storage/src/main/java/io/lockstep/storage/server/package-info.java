/**
 * The storage daemon: serves requests, runs the agents and talks to the master.
 *
 * <p>Each object belongs to one disk agent. Only that agent touches the object's marks, file and
 * checksums. The control agent owns the registry, configurations, registration, heal and settling.
 * Transport threads only hand requests over to the agents. Blocking syncs, scans and deletions run
 * on the I/O executor, and their results come back as messages.
 */
package io.lockstep.storage.server;
