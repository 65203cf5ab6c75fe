/**
 * Decides whether a cluster can spare a machine, and on Kubernetes which node has the turn to be
 * upgraded, drained or replaced. Pure: it sees no clock, thread, disk or network.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.tools.turn;
