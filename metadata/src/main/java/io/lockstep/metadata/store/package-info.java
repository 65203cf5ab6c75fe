/**
 * Keeps the master's state on disk: RocksDB behind the interface of {@code metadata.kv}, the
 * generations that readers pin, and the identity of the data directory.
 *
 * <p>One thread writes (that of the Raft state machine); any thread reads through snapshots.
 */
package io.lockstep.metadata.store;
