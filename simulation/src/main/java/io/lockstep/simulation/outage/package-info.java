/**
 * Checks that an outage is a pause for a hard mount (P32, P33): each error or loss has a cause,
 * late work never arrives over that of another mount, and no call waits longer than it must. No
 * mount dies here, and no disk loses a write, so the models are exact. Start at {@link
 * io.lockstep.simulation.outage.OutageRound}.
 *
 * <p>Threads: the thread of the simulation, and its fibers.
 */
package io.lockstep.simulation.outage;
