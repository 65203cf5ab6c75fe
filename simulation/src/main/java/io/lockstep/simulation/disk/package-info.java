/**
 * The disk of a simulated storage daemon: a filesystem in memory behind {@code java.nio.file}, so
 * that the production store runs on it unchanged, and a model of RocksDB. Both track what would
 * survive a loss of power. Confined to the thread of the simulation.
 */
package io.lockstep.simulation.disk;
