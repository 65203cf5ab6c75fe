/**
 * What all workloads, faults and checkers have in common: each is a {@link
 * io.lockstep.simulation.run.Part} of a {@link io.lockstep.simulation.run.Run}. Confined to the
 * thread of the simulation.
 */
package io.lockstep.simulation.run;
