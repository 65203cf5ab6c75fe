/**
 * The objects of a storage daemon: their bytes in files and layers, with a checksum for each block.
 * A new small object may spend its first seconds in the database. This package builds on {@code
 * storage.files}, {@code storage.rows} and {@code storage.directory}.
 *
 * <p>{@link io.lockstep.storage.store.StoredObject} and {@link
 * io.lockstep.storage.store.ObjectTable} are confined to the disk agent of the object.
 */
package io.lockstep.storage.store;
