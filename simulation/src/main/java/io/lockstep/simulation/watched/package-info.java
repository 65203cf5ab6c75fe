/**
 * Programs that change a few files, a model of what each mount may show of them at each instant,
 * and a watcher that compares all caches with that model between any two events. Start at {@link
 * io.lockstep.simulation.watched.WatchedFiles}. Instants are the numbers of events.
 *
 * <p>Threads: the thread of the simulation, and its fibers.
 */
package io.lockstep.simulation.watched;
