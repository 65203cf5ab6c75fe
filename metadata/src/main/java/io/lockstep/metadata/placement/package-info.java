/**
 * Decides for the cluster as a whole where replicas go: which daemons get a new set, which members
 * are replaced because they have failed, and which replicas move so that the disks fill evenly.
 * This package is pure. {@code metadata.server.sets.Placement} carries the decisions out, on the
 * master agent.
 */
package io.lockstep.metadata.placement;
