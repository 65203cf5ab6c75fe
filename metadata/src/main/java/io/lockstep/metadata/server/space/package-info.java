/**
 * Surveys what fills each volume, for {@code lockstep du} and the console. A survey reads one
 * pinned state, and lives only in the leader's memory. The master agent decides, and the pool for
 * queries reads.
 */
package io.lockstep.metadata.server.space;
