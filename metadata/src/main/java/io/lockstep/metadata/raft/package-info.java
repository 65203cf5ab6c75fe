/**
 * The master's log. Apache Ratis keeps the log and elects the leader. This package adds the group
 * commit, which packs operations into entries, and the state machine, which executes entries on the
 * store. It also holds the connection to other masters, of which there are none yet, and copies
 * their checkpoints when this master is too far behind.
 *
 * <p>Entries are executed on one thread, Ratis' updater. Only this thread writes the store. It
 * calls {@link io.lockstep.metadata.raft.RaftEvents}, which pass the work on to their own agents.
 */
package io.lockstep.metadata.raft;
