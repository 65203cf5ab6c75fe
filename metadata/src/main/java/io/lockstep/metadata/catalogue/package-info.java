/**
 * Everything that the master knows besides names: volumes, replica sets and their configurations,
 * storage daemons, sessions and their answers, and deleted files whose objects still exist. This
 * package is pure: it reads and changes the store through {@code metadata.kv}, and decides only by
 * its inputs.
 *
 * <p>{@link io.lockstep.metadata.catalogue.MasterState} runs on the log's updater thread.
 */
package io.lockstep.metadata.catalogue;
