/**
 * The automatic backups of the metadata that a storage daemon keeps on its disk, and which of them
 * it deletes first (P53). It has no thread, and runs on that of the caller.
 */
package io.lockstep.storage.backups;
