package io.lockstep.metadata.namespace;

import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.AddVolume;
import io.lockstep.wire.message.CollectInodes;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CutSnapshot;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.KeepObject;
import io.lockstep.wire.message.KeptObject;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.PruneSnapshot;
import io.lockstep.wire.message.PublishVolume;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireSnapshot;
import io.lockstep.wire.message.SnapshotReady;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;

/**
 * One volume that is changed through the log, with a number in place of the bytes of each object.
 * Each entry is executed by a new {@link MasterState}, as after a restart. Confined to one test.
 */
final class LoggedVolume {
  static final String NAME = "v";

  final MemoryKvStore store = new MemoryKvStore();

  /** The version of the bytes of each object. */
  final Map<Long, Long> bytes = new HashMap<>();

  final Namespace namespace;
  final long id;
  final long root;
  private final long set;
  private long index;

  LoggedVolume(SnapshotRules rules) {
    namespace = new Namespace(rules);
    VolumeRow row = addVolume(NAME);
    id = row.getVolume();
    root = row.getRoot();
    set = row.getSets(0).getSet();
  }

  VolumeRow addVolume(String name) {
    AddVolume.Builder add = AddVolume.newBuilder().setName(name).setReplicas(1).setMinReplicas(1);
    add.addMembersBuilder()
        .setId(1)
        .setMode(1)
        .setIncarnation(1)
        .setDaemon(Convert.message(new UUID(0, 1)));
    VolumeRow added = log(entry().setAddVolume(add)).getVolume().getVolume();
    PublishVolume.Builder publish = PublishVolume.newBuilder().setVolume(added.getVolume());
    return log(entry().setPublishVolume(publish)).getVolume().getVolume();
  }

  static LogOperation.Builder entry() {
    return LogOperation.newBuilder();
  }

  Reply log(LogOperation.Builder operation) {
    index++;
    LogEntry entry = LogEntry.newBuilder().addOperations(operation.setWallTimeNs(index)).build();
    try (KvStore.Batch batch = store.begin()) {
      Reply reply = new MasterState(namespace).apply(batch, entry, index).get(0);
      batch.commit();
      return reply;
    }
  }

  <T> T read(Function<KvReader, T> reader) {
    try (KvStore.Snapshot state = store.snapshot()) {
      return reader.apply(state);
    }
  }

  VolumeSnapshotsRecord snapshots() {
    return read(state -> new Catalogue(state).snapshots(id));
  }

  Reply mutate(Request.Builder request) {
    return log(entry().setSet(set).setMutation(request));
  }

  /** Returns the new inode; 0 = refused. */
  long create(long parent, String name, FileType type) {
    CreateInode.Builder create =
        CreateInode.newBuilder().setParent(parent).setName(Tree.bytes(name)).setType(type);
    if (type == FileType.SYMLINK) {
      create.setSymlinkTarget(Tree.bytes("to-" + index));
    }
    return mutate(Request.newBuilder().setCreateInode(create))
        .getCreateInode()
        .getAttributes()
        .getInode();
  }

  long file(String name, long size) {
    long file = create(root, name, FileType.REGULAR);
    write(file, size);
    return file;
  }

  void remove(long parent, String name, boolean directory) {
    RemoveEntry.Builder remove =
        RemoveEntry.newBuilder().setParent(parent).setName(Tree.bytes(name));
    mutate(Request.newBuilder().setRemoveEntry(remove.setDirectory(directory)));
  }

  /** Has the members copy the file if a snapshot needs it. Returns the entry that ends the copy. */
  LogOperation.Builder beginKeeping(long file) {
    Reply reply = log(entry().setKeepObject(KeepObject.newBuilder().setInode(file)));
    long copy = reply.getKeepObject().getObject();
    if (copy != 0) {
      bytes.put(copy, bytes.get(file));
    }
    return entry().setKeptObject(KeptObject.newBuilder().setInode(file).setObject(copy));
  }

  void write(long file, long size) {
    Tree.ok(log(beginKeeping(file)));
    bytes.put(file, index);
    RefreshInodes.Builder refresh = RefreshInodes.newBuilder();
    refresh.addUpdatesBuilder().setInode(file).setSize(size);
    Tree.ok(mutate(Request.newBuilder().setRefreshInodes(refresh)));
  }

  /** Does what the reaper does. */
  void collect(int orphansMax) {
    List<Long> orphans = read(state -> namespace.orphans(state, 0, orphansMax, orphan -> true));
    CollectInodes.Builder collect = CollectInodes.newBuilder();
    orphans.forEach(orphan -> collect.addItemsBuilder().setInode(orphan));
    log(entry().setCollectInodes(collect));
    for (long orphan : orphans) {
      if (read(state -> new Catalogue(state).isDead(set, orphan))) {
        bytes.remove(orphan);
      }
    }
  }

  Reply cut(String name) {
    return log(entry().setCutSnapshot(CutSnapshot.newBuilder().setVolume(id).setName(name)));
  }

  long snapshot(String name) {
    long made = Tree.ok(cut(name)).getSnapshot().getId();
    log(entry().setSnapshotReady(SnapshotReady.newBuilder().setVolume(id).setSnapshot(made)));
    return made;
  }

  Reply retire(long snapshot) {
    return log(
        entry().setRetireSnapshot(RetireSnapshot.newBuilder().setVolume(id).setSnapshot(snapshot)));
  }

  /** Does one step for each snapshot that is being deleted. */
  void prune(int rowsMax) {
    PruneSnapshot.Builder prune = PruneSnapshot.newBuilder().setVolume(id).setRowsMax(rowsMax);
    snapshots().getSnapshotsList().stream()
        .filter(SnapshotRules::isDeleting)
        .forEach(each -> log(entry().setPruneSnapshot(prune.setSnapshot(each.getSnapshot()))));
  }
}
