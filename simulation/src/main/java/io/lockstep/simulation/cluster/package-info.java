/**
 * A whole cluster of production classes in the simulated world: one master with lockd, storage
 * daemons on simulated disks, mounts. Confined to the thread of the simulation.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.simulation.cluster;
