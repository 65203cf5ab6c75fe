/**
 * Work on files of several segments, with faults that aim at its steps (P26). Confined to the
 * thread of the simulation and its fibers.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.simulation.large;
