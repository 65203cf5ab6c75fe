/**
 * Decides whether a cluster can spare a machine, and on Kubernetes which node has the turn to be
 * upgraded, drained or replaced. Pure: it sees no clock, thread, disk or network.
 */
package io.lockstep.tools.rollout;
