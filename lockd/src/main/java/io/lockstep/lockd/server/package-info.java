/**
 * The server side of lockd: receives requests, passes them to the tables of leases and file locks,
 * and sends the answers.
 *
 * <p>Almost everything is confined to the lockd agent. Any thread may use {@link
 * io.lockstep.lockd.server.NameServer}, {@link io.lockstep.lockd.server.SizeOwners} and {@link
 * io.lockstep.lockd.server.SessionPushes}.
 */
package io.lockstep.lockd.server;
