/**
 * Keeps the metadata from growing while no majority of the masters has room (P47). The master agent
 * begins and ends that state, and the threads of requests read it.
 */
package io.lockstep.metadata.server.room;
