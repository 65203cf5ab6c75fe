/**
 * One volume mirrors another. Both lie in one simulated cluster, so each fault hits both sites.
 * Confined to the thread of the simulation and its fibers.
 */
package io.lockstep.simulation.mirror;
