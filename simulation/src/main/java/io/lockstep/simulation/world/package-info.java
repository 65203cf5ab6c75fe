/**
 * The world of a simulated cluster: one queue of events on virtual time, hosts with clocks of their
 * own, application threads that run one at a time, and a network that fails. Everything runs on the
 * thread of the simulation, or on an application's thread while the simulation waits.
 */
package io.lockstep.simulation.world;
