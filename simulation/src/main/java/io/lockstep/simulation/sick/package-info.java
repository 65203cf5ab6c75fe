/**
 * One machine of three is sick, and the others must go on. Confined to the thread of the simulation
 * and its fibers.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.simulation.sick;
