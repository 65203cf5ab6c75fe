/**
 * Automatic backups of the metadata (P53): when the leader takes one, and how it reaches the
 * storage daemons. The master agent owns everything, but the query threads read the rows.
 */
package io.lockstep.metadata.server.backups;
