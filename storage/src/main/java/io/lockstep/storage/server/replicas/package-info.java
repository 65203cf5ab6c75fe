/**
 * The upkeep of the daemon's replicas: their configuration, counts and cleanup, and the
 * registration with the master. The control agent decides, and the I/O executor does what blocks.
 */
package io.lockstep.storage.server.replicas;
