/**
 * Explores pure state machines exhaustively: every possible order of events, breadth first, so that
 * the first trace to a violation is a shortest one. Runs on one thread. The machines are the
 * production classes, except in the model of an outage.
 */
package io.lockstep.simulation.explore;
