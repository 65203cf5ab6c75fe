/**
 * The checkers that look inside a simulated cluster: at its requests, its log and its disks. Those
 * that judge only what applications saw are in {@code simulation.check}. Confined to the thread of
 * the simulation.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.simulation.invariants;
