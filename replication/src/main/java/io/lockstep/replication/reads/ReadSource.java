package io.lockstep.replication.reads;

import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.members.Members;
import io.lockstep.replication.members.ReadRunner;
import io.lockstep.replication.session.MountSession;

/**
 * Where the bytes of one file come from: buffer and cache of this mount, and the members.
 * Immutable.
 *
 * @param chunks in which programs have read small pieces
 * @param writtenFiles the small files that this mount has written last
 */
public record ReadSource(
    MountSession session,
    Members members,
    FileLease lease,
    WriteBuffer buffer,
    ChunkCache chunks,
    ChunkCache writtenFiles) {
  /** On the agent. Asks a member, for an operation that has started under the lease. */
  void ask(ReadRunner.Question question, long epochMin, ReadRunner.Listener listener) {
    ReadRunner runner =
        new ReadRunner(
            session,
            members,
            lease.file(),
            question,
            epochMin,
            (code, reply, payload) -> {
              lease.reads().remove(listener);
              listener.onDone(code, reply, payload);
            });
    lease.reads().put(listener, runner);
    runner.start();
  }
}
