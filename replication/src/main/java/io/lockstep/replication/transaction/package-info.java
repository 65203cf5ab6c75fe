/**
 * Makes one change of one object on all members of its replica set. Decides which members receive
 * it, which member is blamed when it fails, and when it is done (I3, P2, P8). Pure: no clock, no
 * thread. Events come in, effects come out.
 */
package io.lockstep.replication.transaction;
