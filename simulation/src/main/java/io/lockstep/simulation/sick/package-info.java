/**
 * One machine of three is sick, and the others must go on. Confined to the thread of the simulation
 * and its fibers.
 */
package io.lockstep.simulation.sick;
