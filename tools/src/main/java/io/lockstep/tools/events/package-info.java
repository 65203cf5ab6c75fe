/**
 * Reads and follows the history of a cluster, and hands its warnings to a program. * Confined to
 * the caller.
 */
package io.lockstep.tools.events;
