/**
 * Decides when a mount takes and releases the lease of a file, and which operations run under it
 * (I2). Pure: no clock, no thread. Events come in, effects come out. Confined to the replication
 * agent in production.
 */
package io.lockstep.replication.eagerlock;
