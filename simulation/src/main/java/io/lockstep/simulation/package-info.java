/**
 * Runs a whole cluster from one seed: the workloads of applications, the faults, and the watches
 * for broken rules. {@link io.lockstep.simulation.Simulate} is the command, and {@link
 * io.lockstep.simulation.Simulation} is one run. Within a run, only one thread runs at a time.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.simulation;
