/**
 * The disk agents, and the options, counters and state that all parts of the daemon share. Each
 * object belongs to one disk agent, which alone touches its marks, file and checksums.
 */
package io.lockstep.storage.server.disk;
