/**
 * One volume mirrors another. Both lie in one simulated cluster, so each fault hits both sites.
 * Confined to the thread of the simulation and its fibers.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.simulation.mirror;
