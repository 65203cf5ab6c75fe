/**
 * Reads and follows the history of a cluster, and hands its warnings to a program. * Confined to
 * the caller.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.tools.events;
