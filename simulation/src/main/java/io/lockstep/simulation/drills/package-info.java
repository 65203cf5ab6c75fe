/**
 * Operations on a whole volume, such as a clone or a restore, that follow the last round of a run.
 * Confined to the thread of the simulation and its fibers.
 */
package io.lockstep.simulation.drills;
