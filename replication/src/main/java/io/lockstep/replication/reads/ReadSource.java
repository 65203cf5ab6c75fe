package io.lockstep.replication.reads;

import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.members.Members;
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
    ChunkCache writtenFiles) {}
