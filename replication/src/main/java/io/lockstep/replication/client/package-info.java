/**
 * The door to the files of a mount. Callers use {@link io.lockstep.replication.client.FileContent},
 * which blocks their threads. {@link io.lockstep.replication.client.ReplicationClient} hears the
 * master and lockd, on the replication agent.
 */
package io.lockstep.replication.client;
