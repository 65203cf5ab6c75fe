package io.lockstep.fs.calls;

import io.lockstep.replication.session.Awaited;

/**
 * The calls of a mount that have been waiting for the cluster for a second or more. Immutable.
 *
 * @param what the oldest of them waits for
 * @param sinceNs when that call began, by {@code nowNs} of the mount's clock
 * @param calls how many there are
 */
public record Waiting(Awaited what, long sinceNs, int calls) {}
