/**
 * Remembers the files whose lost writes no fsync has reported (P45). No clock, no thread: any
 * thread may call.
 */
package io.lockstep.replication.losses;
