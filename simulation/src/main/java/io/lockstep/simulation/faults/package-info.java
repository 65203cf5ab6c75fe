/**
 * The faults, and the commands of an operator, that disturb a run. Confined to the thread of the
 * simulation.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.simulation.faults;
