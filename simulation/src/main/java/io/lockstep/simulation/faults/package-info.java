/**
 * The faults, and the commands of an operator, that disturb a run. Confined to the thread of the
 * simulation.
 */
package io.lockstep.simulation.faults;
