/**
 * Byte-range locks (fcntl) and whole-file locks (flock) of applications, as a pure state machine:
 * each input carries the time, and each result is a list of effects.
 *
 * <p>{@link io.lockstep.lockd.posix.FileLockTable} is the only entry point. Nothing here uses a
 * lock, a clock or a random number. Everything here is confined to the agent that owns the table.
 */
package io.lockstep.lockd.posix;
