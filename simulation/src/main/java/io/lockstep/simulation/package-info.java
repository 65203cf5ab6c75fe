/**
 * Runs a whole cluster from one seed. {@link io.lockstep.simulation.Simulate} is the command, and
 * {@link io.lockstep.simulation.Simulation} is one run. In a hunt, {@code Swarm} draws a {@code
 * Recipe} for each seed. {@code Assembly} turns a recipe into workloads, faults and checkers.
 * Within a run, only one thread runs at a time.
 */
package io.lockstep.simulation;
