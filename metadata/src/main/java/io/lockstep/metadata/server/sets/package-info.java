/**
 * Storage daemons, volumes and replica sets: where replicas are, which are in step, and the
 * settling of their objects. Runs on the master agent.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.metadata.server.sets;
