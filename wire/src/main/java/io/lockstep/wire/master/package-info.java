/**
 * The client of the master. It finds the leader, keeps the session alive, and repeats a request
 * until it is answered or its time is over.
 *
 * <p>Start reading at {@link io.lockstep.wire.master.MasterClient}. Calls begin on the caller's
 * thread; repeats, renewals and listeners run on the client's agent.
 */
package io.lockstep.wire.master;
