package io.lockstep.metadata.server;

import io.lockstep.metadata.server.names.Reaper;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.server.sets.Growth;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.Placement;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.metadata.server.sets.RestoredSets;
import io.lockstep.metadata.server.sets.SizeScrub;
import io.lockstep.metadata.server.sets.Volumes;
import io.lockstep.metadata.server.snapshots.ObjectKeeper;

/** What {@link Control} joins, in the order in which the parts depend on each other. */
record MasterParts(
    Daemons daemons,
    Sessions sessions,
    OpenTable openTable,
    ReplicaSets board,
    MasterSettler settler,
    ObjectKeeper keeper,
    Volumes volumes,
    Growth growth,
    RestoredSets restored,
    Reaper reaper,
    Placement placement,
    SizeScrub sizes,
    Status status,
    DelegationRecalls delegations,
    Upgrades upgrades) {}
