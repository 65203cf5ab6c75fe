/**
 * The checkers that look inside a simulated cluster: at its requests, its log and its disks. Those
 * that judge only what applications saw are in {@code simulation.check}. Confined to the thread of
 * the simulation.
 */
package io.lockstep.simulation.invariants;
