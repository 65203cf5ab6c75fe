/**
 * What only this mount knows of a file: bytes that the members have not received, its size and its
 * times. Callers and the agent share these classes, which guard themselves and never wait or send
 * while they hold a lock.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.replication.buffer;
