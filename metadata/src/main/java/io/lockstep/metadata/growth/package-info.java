/**
 * Decides how a volume uses the disks: which replica set gets a new file, when the volume needs one
 * more set, and what {@code df} shows. This package is pure. {@code metadata.server.sets.Growth}
 * carries the decisions out, on the master agent.
 */
package io.lockstep.metadata.growth;
