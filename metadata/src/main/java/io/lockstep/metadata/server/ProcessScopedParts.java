package io.lockstep.metadata.server;

import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.server.names.Queries;
import io.lockstep.metadata.server.room.RoomGate;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.server.sets.ForeignDaemons;
import io.lockstep.metadata.server.space.ChangedVolumes;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.wire.PeerDirectory;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The parts of a master that outlast a {@link Leadership}, mostly because other threads use them.
 * Immutable.
 *
 * @param context is never closed, and knows no storage daemon
 * @param stopAsOld ends this master for good, because its log is an old copy (P30)
 */
record ProcessScopedParts(
    MetadataServerOptions options,
    ControllerRules rules,
    MasterName name,
    MasterContext context,
    ReplicatedLog log,
    PeerDirectory peers,
    Namespace namespace,
    Sessions sessions,
    OpenTable openTable,
    DelegationRecalls delegations,
    RoomGate room,
    Queries queries,
    QueryThreads threads,
    ChangedVolumes changes,
    ForeignDaemons foreign,
    Lockd lockd,
    LongSupplier lockdTerm,
    BooleanSupplier leading,
    BooleanSupplier keepsHistory,
    Runnable stopAsOld) {

  /** The identity that this master shows to users and storage daemons. Immutable. */
  record MasterName(
      long cluster, String version, Supplier<String> address, Supplier<List<String>> masters) {}
}
