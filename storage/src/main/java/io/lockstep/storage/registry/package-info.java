/**
 * The registry of a daemon's replicas and their states, and the background verify, which compares
 * the registry with the disk (I6, I7).
 *
 * <p>Pure: confined to the daemon's control agent, which makes each transition durable before it
 * acts on it.
 */
package io.lockstep.storage.registry;
