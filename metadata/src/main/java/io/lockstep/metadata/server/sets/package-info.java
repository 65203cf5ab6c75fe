/**
 * Storage daemons, volumes and replica sets: where replicas are, which are in step, and the
 * settling of their objects. Runs on the master agent.
 */
package io.lockstep.metadata.server.sets;
