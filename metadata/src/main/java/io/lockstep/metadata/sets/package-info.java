/**
 * Decides what becomes of one replica set: which members are in step, which daemons hold it, and
 * which replica to trust after a restore or damage. This package is pure, and never reads the
 * catalogue.
 *
 * <p>{@link io.lockstep.metadata.sets.ReplicaSetController} is confined to the master agent.
 */
package io.lockstep.metadata.sets;
