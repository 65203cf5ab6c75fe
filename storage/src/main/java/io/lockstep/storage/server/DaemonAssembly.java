package io.lockstep.storage.server;

import io.lockstep.core.Outcome;
import io.lockstep.core.Pool;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.heal.HealRate;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DaemonCounters;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.disk.StorageDaemonOptions;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.storage.store.Layers;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.OpenFiles;
import io.lockstep.wire.PeerDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Builds the objects that all parts of a daemon share. Immutable. */
record DaemonAssembly(
    StorageDaemonOptions options,
    PeerDirectory peers,
    StorageAgents agents,
    MarkRules markRules,
    HealRules healRules,
    LayerRules layerRules) {
  DaemonContext around(StorageDirectory data, ReplicaDb db) throws IOException, Outcome {
    ReplicaDirectory directories = new ReplicaDirectory(options.directory(), data.daemon());
    Layers layers = new Layers(db, directories, layerRules);
    DiskSpace space = new DiskSpace(options.directory(), options.reserveBytes(), layers.inline());
    DaemonCounters counters = new DaemonCounters();
    Map<Long, Replica> live = new ConcurrentHashMap<>();
    DiskAgent.Tools tools =
        new DiskAgent.Tools(data, db, space, markRules, healRules, counters, agents.io(), live);
    BufferPool buffers = new BufferPool();
    List<DiskAgent> disks = new ArrayList<>();
    long dirtyMax = Pool.DIRTY_OBJECTS.capacity() / agents.disks().size();
    int filesMax = Math.max(8, options.openFilesMax() / agents.disks().size());
    agents
        .disks()
        .forEach(agent ->
            disks.add(
                new DiskAgent(
                    agent,
                    new ObjectTable(
                        tools.db(), directories, layers, buffers, filesMax, counters.objects),
                    tools,
                    dirtyMax)));
    int unsyncedMax = OpenFiles.affordable() / disks.size();
    disks.forEach(disk -> disk.table().openFiles().limitUnsynced(unsyncedMax));
    return new DaemonContext(
        options,
        data,
        db,
        directories,
        layers,
        space,
        agents.control(),
        List.copyOf(disks),
        agents.io(),
        peers,
        counters,
        live,
        new HealRate());
  }
}
