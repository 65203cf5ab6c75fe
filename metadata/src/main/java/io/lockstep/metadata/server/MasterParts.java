package io.lockstep.metadata.server;

/** What {@link Control} joins, in the order in which the parts depend on each other. */
record MasterParts(
    Daemons daemons,
    Sessions sessions,
    OpenTable openTable,
    ReplicaSets board,
    MasterSettler settler,
    ObjectKeeper keeper,
    Volumes volumes,
    Reaper reaper,
    Placement placement,
    Status status,
    DelegationRecalls delegations,
    Upgrades upgrades) {}
