/**
 * Work on files of several segments, with faults that aim at its steps (P26). Confined to the
 * thread of the simulation and its fibers.
 */
package io.lockstep.simulation.large;
