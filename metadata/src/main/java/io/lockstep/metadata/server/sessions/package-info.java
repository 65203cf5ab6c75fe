/**
 * The sessions of mounts, with their open files and delegated directories. The master agent
 * decides; tables that other threads read have their own lock.
 */
package io.lockstep.metadata.server.sessions;
