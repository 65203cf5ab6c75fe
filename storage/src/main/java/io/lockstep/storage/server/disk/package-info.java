/**
 * The disk agents, and the state that all parts of the daemon share. Each object belongs to one
 * disk agent, which alone touches its marks, file and checksums.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.storage.server.disk;
