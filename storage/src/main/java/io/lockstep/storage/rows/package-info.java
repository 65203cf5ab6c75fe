/**
 * The database of a storage daemon: its keys and batches, the rows that objects share, and the
 * checks of RocksDB for damage. It holds marks, registry, checksums and block maps.
 *
 * <p>{@link io.lockstep.storage.rows.ReplicaDb} may be used by all threads. The thread {@code
 * storage-db} checks the files of RocksDB.
 */
package io.lockstep.storage.rows;
