/**
 * Answers queries and changes of names, and deletes files that have none left. Queries run on their
 * pool, changes are answered on the log's updater thread, and deleting runs on the master agent.
 */
package io.lockstep.metadata.server.names;
