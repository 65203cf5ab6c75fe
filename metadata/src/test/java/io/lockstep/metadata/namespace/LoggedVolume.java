package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.CloneRecords;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddVolume;
import io.lockstep.wire.message.AdvanceRevert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.CollectInodes;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CutSnapshot;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.IndexInodes;
import io.lockstep.wire.message.KeepObject;
import io.lockstep.wire.message.KeptObject;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.PruneSnapshot;
import io.lockstep.wire.message.PublishVolume;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.RemoveVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireSnapshot;
import io.lockstep.wire.message.RetireVolume;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.message.SnapshotReady;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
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

  /** Runs after each entry. */
  Runnable afterEntry = () -> {};

  private final long set;
  private long index;

  LoggedVolume() {
    namespace = new Namespace();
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
      afterEntry.run();
      return reply;
    }
  }

  <T> T read(Function<KvReader, T> reader) {
    try (KvStore.Snapshot state = store.snapshot()) {
      return reader.apply(state);
    }
  }

  void raise(int level) {
    Tree.ok(log(entry().setRaiseLevel(RaiseLevel.newBuilder().setLevel(level))));
  }

  void index(int rowsMax) {
    log(entry().setIndexInodes(IndexInodes.newBuilder().setRowsMax(rowsMax)));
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

  /** Reserves many inode numbers, and returns the first. */
  long reserve() {
    try (KvStore.Batch batch = store.begin()) {
      long first = namespace.nextInode(batch);
      namespace.skipInodes(batch, 1 << 20);
      batch.commit();
      return first;
    }
  }

  /**
   * Creates as a reclaiming session does (P32), with a number that may be older than the snapshots.
   */
  void createLate(long parent, String name, FileType type, long reserved) {
    Request.Builder request = Request.newBuilder();
    request.getCreateInodeBuilder().setParent(parent).setName(Tree.bytes(name)).setType(type);
    List<SnapshotRecord> all = snapshots().getSnapshotsList();
    index++;
    try (KvStore.Batch batch = store.begin()) {
      namespace.apply(
          namespace.keeping(batch, all), request.build(), new Stamp(index, set, reserved, index));
      batch.commit();
    }
    afterEntry.run();
  }

  long file(String name, long size) {
    long file = create(root, name, FileType.REGULAR);
    write(file, size);
    return file;
  }

  void setFlags(long inode, int flags) {
    Request.Builder request = Request.newBuilder();
    request.getSetAttributesBuilder().setInode(inode).setFlags(flags);
    Tree.ok(mutate(request));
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
        .filter(SnapshotRowVersions::isDeleting)
        .forEach(each -> log(entry().setPruneSnapshot(prune.setSnapshot(each.getSnapshot()))));
  }

  Reply revert(String name, long requestId) {
    RevertSnapshot.Builder revert = RevertSnapshot.newBuilder().setVolume(NAME).setName(name);
    return log(entry().setRevertSnapshot(revert.setRequestId(requestId)));
  }

  boolean isReverting() {
    return Reverting.isUnderWay(snapshots().getRevert());
  }

  /** A step of the revert that is under way. */
  AdvanceRevert.Builder step(int rowsMax) {
    long requestId = snapshots().getRevert().getRequestId();
    return AdvanceRevert.newBuilder().setVolume(id).setRequestId(requestId).setRowsMax(rowsMax);
  }

  List<FileCopy> advance(AdvanceRevert.Builder step) {
    return log(entry().setAdvanceRevert(step)).getRevert().getCopiesList();
  }

  /** The volume of this name, or null. */
  VolumeRecord record(String name) {
    return read(state -> new Catalogue(state).volume(name));
  }

  Reply beginClone(String snapshot, String made, long requestId) {
    CloneSnapshot.Builder clone = CloneSnapshot.newBuilder().setVolume(NAME).setName(snapshot);
    return log(entry().setCloneSnapshot(clone.setNewVolume(made).setRequestId(requestId)));
  }

  boolean isCloning() {
    return !CloneRecords.underWay(snapshots()).isEmpty();
  }

  Reply retireVolume(long volume) {
    return log(entry().setRetireVolume(RetireVolume.newBuilder().setVolume(volume).setForce(true)));
  }

  /** Removes a volume that is being deleted, in steps. */
  void removeVolume(long volume, int rowsMax) {
    RemoveVolume.Builder remove = RemoveVolume.newBuilder().setVolume(volume).setRowsMax(rowsMax);
    Reply reply;
    do {
      reply = log(entry().setRemoveVolume(remove));
    } while (Replies.code(reply) == ErrorCode.BUSY);
    Tree.ok(reply);
  }

  /** Does what the members do. A source that is gone gives wrong bytes. */
  void copy(FileCopy copy) {
    bytes.put(copy.getTo(), bytes.getOrDefault(copy.getFrom(), -1L));
  }

  /** Everything that a mount shows, by path, but for the numbers of inodes, volume and set. */
  Map<String, List<Object>> manifest() {
    return manifestOf(NAME);
  }

  Map<String, List<Object>> manifestOf(String volume) {
    return read(state -> manifest(state, record(volume), Attributes::getInode));
  }

  Map<String, List<Object>> manifest(long snapshot) {
    return read(state -> {
      SnapshotView view = new SnapshotView(state, snapshots().getSnapshotsList(), snapshot);
      return manifest(view, record(NAME), view::objectOf);
    });
  }

  private Map<String, List<Object>> manifest(
      KvReader state, VolumeRecord volume, Function<Attributes, Long> objects) {
    Map<String, List<Object>> manifest = new TreeMap<>();
    Map<Long, String> firstPaths = new HashMap<>();
    TreeMap<String, Long> open = new TreeMap<>(Map.of("", volume.getRoot()));
    while (!open.isEmpty()) {
      String path = open.firstKey();
      Inode inode = new Rows(state).inode(open.remove(path));
      assertThat(inode != null && path.length() < 1000).as("a tree at %s", path).isTrue();
      List<Object> facts = new ArrayList<>();
      assertThat(inode.volume()).isEqualTo(volume.getVolume());
      assertThat(inode.set()).isEqualTo(inode.isRegular() ? volume.getSets(0) : 0);
      facts.add(inode.attributes().toBuilder().clearInode().clearVolume().clearSet().build());
      facts.add(firstPaths.computeIfAbsent(inode.id(), first -> path));
      facts.add(inode.symlinkTarget());
      facts.add("charged for xattrs: " + inode.xattrCharge());
      if (inode.isRegular() && inode.size() > 0) {
        facts.add(bytes.get(objects.apply(inode.attributes())));
      }
      state.scan(
          KeyLayout.xattrs(inode.id()),
          (key, value) -> facts.add(List.of(KeyLayout.nameIn(key), ByteString.copyFrom(value))));
      state.scan(
          KeyLayout.positions(inode.id()),
          (key, value) -> {
            Dentry entry = Dentry.ofPosition(key, value);
            open.put(
                path
                    + "/"
                    + (inode.isRegular()
                        ? "@" + SegmentRows.offset(entry.name())
                        : entry.name().toStringUtf8()),
                entry.inode());
            return facts.add(entry.name());
          });
      manifest.put(path, facts);
    }
    return manifest;
  }

  /** Lets the reaper finish, then checks that all rows agree with each other. */
  void audit() {
    // Deleting a file may give up its half copy, which is the next orphan.
    collect(Integer.MAX_VALUE);
    collect(Integer.MAX_VALUE);
    List<String> problems = read(NamespaceAudit::run);
    assertThat(problems).isEmpty();
  }
}
