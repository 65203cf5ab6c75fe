/**
 * Decides whether a majority of the masters has room on their disks, and makes the store and the
 * log of one master smaller (P47). Each class says which thread owns it.
 */
package io.lockstep.metadata.room;
