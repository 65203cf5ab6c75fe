/**
 * What only this mount knows of a file: bytes that the members have not received, its size and its
 * times. Callers and the agent share these classes, which guard themselves and never wait or send
 * while they hold a lock.
 */
package io.lockstep.replication.buffer;
