/**
 * Makes a member that is not in step equal to one that is: the heal of a returning replica (P2, P3,
 * P9, P10) and the settling of one object (P1).
 *
 * <p>Pure state machines: they take replies and return requests. {@code storage.server} carries the
 * requests out and confines each machine to its control agent. {@link
 * io.lockstep.storage.heal.TakenRanges} is confined to the disk agent of its object.
 */
package io.lockstep.storage.heal;
