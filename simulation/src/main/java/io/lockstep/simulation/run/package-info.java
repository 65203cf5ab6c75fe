/**
 * What all workloads, faults and checkers have in common: each is a {@link
 * io.lockstep.simulation.run.Part} of a {@link io.lockstep.simulation.run.Run}. Confined to the
 * thread of the simulation.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.simulation.run;
