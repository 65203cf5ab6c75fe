/**
 * Decides what the history of the cluster says. The leader compares what it sees with what the
 * history has last said, and logs the difference. So other code reports nothing, and a new leader
 * neither repeats nor misses a lasting fault. Pure; confined to the master agent.
 */
package io.lockstep.metadata.history;
