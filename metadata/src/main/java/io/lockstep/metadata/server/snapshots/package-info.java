/**
 * Makes, reads, reverts and clones snapshots, and has the members copy objects for them. Reads run
 * on the pool for queries, all else on the master agent.
 */
package io.lockstep.metadata.server.snapshots;
