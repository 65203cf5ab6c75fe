package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.SystemClock;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Stamp;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.ListSnapshotsReply;
import io.lockstep.wire.message.LocateObjectsReply;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.StatFilesystemReply;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The real namespace over a store in memory, with what the master adds: open files, and the end of
 * those that have neither a name nor a descriptor. Guarded by its own monitor.
 */
public final class MemoryMaster implements MasterPort {
  static final long VOLUME = 7;
  static final long SET = 9;

  private final Namespace namespace = new Namespace();
  private final KvStore store = new MemoryKvStore();
  private final Set<Long> open = new HashSet<>();
  private final Map<BodyCase, Integer> asked = new EnumMap<>(BodyCase.class);
  private final long root;

  /** What each snapshot shows, by slot. They are never closed. */
  private final Map<Integer, KvStore.Snapshot> snapshots = new TreeMap<>();

  private final Set<Integer> pairs = new HashSet<>();

  /** Where the bytes of a file are in all snapshots, if not in the file. */
  private final Map<Long, Long> kept = new HashMap<>();

  private Runnable beforeAnswer = () -> {};
  private boolean heldElsewhere;

  public MemoryMaster() {
    try (KvStore.Batch batch = store.begin()) {
      batch.put(Keys.of(StoredLevel.TABLE), Keys.numbers(FeatureLevel.OLDEST_SERVED));
      root = namespace.createVolumeRoot(batch, VOLUME, stamp());
      batch.commit();
    }
  }

  private static Stamp stamp() {
    return new Stamp(SystemClock.INSTANCE.wallTimeNs(), SET);
  }

  public long root() {
    return root;
  }

  synchronized Set<Long> open() {
    return Set.copyOf(open);
  }

  /** Does something once, after the next request is executed and before it is answered. */
  synchronized void beforeNextAnswer(Runnable once) {
    beforeAnswer = once;
  }

  /** From now on, answers say that another session is writing their file. */
  synchronized void holdElsewhere() {
    heldElsewhere = true;
  }

  /** Another master leads, which counts as open what it is sent. */
  synchronized void lead(Collection<Long> inodes) {
    open.clear();
    open.addAll(inodes);
  }

  /** Makes a snapshot, named after its slot. */
  public synchronized int cut() {
    int slot = snapshots.size() + 1;
    snapshots.put(slot, store.snapshot());
    return slot;
  }

  public synchronized void keep(long inode, long object) {
    kept.put(inode, object);
  }

  /** How many messages of a kind came so far. */
  public synchronized int asked(BodyCase kind) {
    return asked.getOrDefault(kind, 0);
  }

  /** Null if there is no such inode any more. */
  synchronized Attributes attributes(long inode) {
    try (KvStore.Snapshot state = store.snapshot()) {
      return namespace.attributes(state, inode);
    }
  }

  @Override
  public Reply mutate(Request.Builder request, long timeoutNs) throws Outcome {
    return ask(request.build(), timeoutNs);
  }

  @Override
  public synchronized Reply ask(Request request, long timeoutNs) throws Outcome {
    asked.merge(request.getBodyCase(), 1, Integer::sum);
    Reply reply = answer(request);
    Runnable once = beforeAnswer;
    beforeAnswer = () -> {};
    once.run();
    if (heldElsewhere) {
      reply = reply.toBuilder().setNames(NamesGrant.newBuilder().setHeldElsewhere(true)).build();
    }
    return Replies.orThrow(reply);
  }

  private Reply answer(Request request) {
    if (Namespace.isMutation(request)) {
      return mutate(request);
    }
    if (request.getSnapshot() != 0) {
      return inSnapshot(request);
    }
    return switch (request.getBodyCase()) {
      case LIST_SNAPSHOTS -> listSnapshots();
      case OPEN_INODE -> open(request.getOpenInode().getInode());
      case CLOSE_INODES -> {
        open.removeAll(request.getCloseInodes().getInodesList());
        collect();
        yield Replies.OK;
      }
      case STAT_FILESYSTEM -> Reply.newBuilder().setStatFilesystem(statistics()).build();
      default -> {
        try (KvStore.Snapshot state = store.snapshot()) {
          yield namespace.query(state, request);
        }
      }
    };
  }

  private Reply inSnapshot(Request request) {
    KvStore.Snapshot state = snapshots.get(request.getSnapshot());
    if (state == null) {
      return Replies.failure(ErrorCode.STALE_HANDLE, "no such snapshot");
    }
    if (request.hasLocateObjects()) {
      LocateObjectsReply.Builder found = LocateObjectsReply.newBuilder();
      request
          .getLocateObjects()
          .getInodesList()
          .forEach(inode -> found.addObjects(kept.getOrDefault(inode, inode)));
      return Reply.newBuilder().setLocateObjects(found).build();
    }
    Reply.Builder reply = namespace.query(state, request).toBuilder();
    if (reply.hasAttributes()) {
      long inode = reply.getAttributes().getAttributes().getInode();
      reply.getAttributesBuilder().setObject(kept.getOrDefault(inode, inode));
    }
    return reply.build();
  }

  /** Makes a snapshot as a mirror's commit does. */
  public synchronized void commit() {
    pairs.add(cut());
  }

  private Reply listSnapshots() {
    ListSnapshotsReply.Builder list = ListSnapshotsReply.newBuilder();
    for (int slot : snapshots.keySet()) {
      SnapshotRow.Builder row = list.addSnapshotsBuilder();
      row.setName("cut-" + slot).setSlot(slot).setState("READY");
      if (pairs.contains(slot)) {
        row.getPairBuilder().setCommittedMs(1);
      }
    }
    list.addSnapshots(SnapshotRow.newBuilder().setName("unready").setSlot(99).setState("CUT"));
    return Reply.newBuilder().setListSnapshots(list).build();
  }

  private Reply open(long inode) {
    Attributes attributes = attributes(inode);
    if (attributes == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "no such inode");
    }
    open.add(inode);
    return Reply.newBuilder()
        .setAttributes(AttributesReply.newBuilder().setAttributes(attributes))
        .build();
  }

  private static StatFilesystemReply statistics() {
    return StatFilesystemReply.newBuilder()
        .setTotalBytes(1L << 40)
        .setFreeBytes(1L << 39)
        .setAvailableBytes(1L << 38)
        .setInodes(1000)
        .setInodesFree(1_000_000)
        .build();
  }

  private Reply mutate(Request request) {
    Reply reply;
    try (KvStore.Batch batch = store.begin()) {
      reply = namespace.apply(batch, request, stamp());
      batch.commit();
    }
    if (request.getCreateInode().getOpen() && Replies.isOk(reply)) {
      open.add(reply.getCreateInode().getAttributes().getInode());
    }
    collect();
    return reply;
  }

  private void collect() {
    List<Long> orphans;
    try (KvStore.Snapshot state = store.snapshot()) {
      orphans = new ArrayList<>(namespace.orphans(state, 0, 1000, orphan -> true));
    }
    orphans.removeAll(open);
    if (!orphans.isEmpty()) {
      try (KvStore.Batch batch = store.begin()) {
        orphans.forEach(inode -> namespace.collect(batch, inode, List.of(), stamp().wallTimeNs()));
        batch.commit();
      }
    }
  }
}
