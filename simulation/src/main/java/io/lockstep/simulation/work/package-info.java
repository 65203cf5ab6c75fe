/**
 * The workloads: what applications do, and the models that judge what they see. A class named
 * {@code XWork} is the work of one application. Its {@code Board} holds what all applications
 * share, and is the part that joins a run. Confined to the thread of the simulation and its fibers.
 */
package io.lockstep.simulation.work;
