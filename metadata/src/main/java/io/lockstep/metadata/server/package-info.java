/**
 * The server of the metadata master: answers requests, and does the work that the master starts
 * itself.
 *
 * <p>Queries run on a small pool and read pinned states of the store. Mutations go to the commit
 * agent and are answered on the log's updater thread. Everything else (sessions, daemons,
 * configurations, volumes, settling, deleting) is confined to the master agent. That agent never
 * waits: answers from daemons, lockd and the log come back to it as tasks.
 */
package io.lockstep.metadata.server;
