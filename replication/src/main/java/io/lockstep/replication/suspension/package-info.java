/**
 * Decides how an exclusive lease outlasts an outage (P33). Pure: no clock, no thread. Events come
 * in, effects come out. Confined to the replication agent in production.
 */
package io.lockstep.replication.suspension;
