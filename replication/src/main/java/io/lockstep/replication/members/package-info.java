/**
 * Reaches the members of replica sets: who they are, transactions on all of them, and reads from
 * one. Confined to the replication agent, but for {@link io.lockstep.replication.members.Members}.
 */
package io.lockstep.replication.members;
