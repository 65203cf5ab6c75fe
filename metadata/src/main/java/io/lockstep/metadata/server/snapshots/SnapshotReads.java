package io.lockstep.metadata.server.snapshots;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.NamedObjects;
import io.lockstep.metadata.catalogue.SnapshotOperations;
import io.lockstep.metadata.catalogue.SnapshotSurvival;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.ChangeList;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.metadata.namespace.SnapshotDiff;
import io.lockstep.metadata.namespace.SnapshotSpace;
import io.lockstep.metadata.namespace.SnapshotView;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DiffSnapshots;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ListChanges;
import io.lockstep.wire.message.ListSnapshotsReply;
import io.lockstep.wire.message.LocateObjectsReply;
import io.lockstep.wire.message.MeasureSnapshot;
import io.lockstep.wire.message.ReadDirectoriesReply;
import io.lockstep.wire.message.ReadDirectory;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lists and measures snapshots, and answers queries as of one (P16). A session sees only the
 * snapshots of its own volume. No lease is asked for or granted. Immutable.
 */
public final class SnapshotReads {
  private static final int FILES_PER_ANSWER = 10_000;
  private static final int DIFF_KEYS_PER_ANSWER = 1000;
  private static final int ENTRIES_AHEAD_MAX = 512;
  private static final Reply GONE =
      Replies.failure(ErrorCode.STALE_HANDLE, "the snapshot is not there any more");

  private final Namespace namespace;

  public SnapshotReads(Namespace namespace) {
    this.namespace = namespace;
  }

  public static boolean serves(Request request) {
    return request.getSnapshot() != 0
        || request.hasListSnapshots()
        || request.hasMeasureSnapshot()
        || request.hasDiffSnapshots()
        || request.hasListChanges();
  }

  public Reply read(KvReader state, Request request) {
    return switch (request.getBodyCase()) {
      case LIST_SNAPSHOTS -> list(state, request);
      case MEASURE_SNAPSHOT -> measure(state, request.getMeasureSnapshot());
      case DIFF_SNAPSHOTS -> diff(state, request.getDiffSnapshots());
      case LIST_CHANGES -> changes(state, request.getSession(), request.getListChanges());
      default -> query(state, request);
    };
  }

  private static long volumeOf(Catalogue catalogue, long session) {
    SessionRecord record = session == 0 ? null : catalogue.session(session);
    return record == null ? 0 : record.getVolume();
  }

  private static Reply list(KvReader state, Request request) {
    Catalogue catalogue = new Catalogue(state);
    String name = request.getListSnapshots().getVolume();
    VolumeRecord volume =
        name.isEmpty()
            ? catalogue.volume(volumeOf(catalogue, request.getSession()))
            : catalogue.volume(name);
    if (volume == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "there is no volume named '" + name + "'");
    }
    VolumeSnapshotsRecord all = catalogue.snapshots(volume.getVolume());
    ListSnapshotsReply.Builder list = ListSnapshotsReply.newBuilder();
    all.getSnapshotsList().forEach(each -> list.addSnapshots(SnapshotOperations.row(each)));
    list.addAllSchedules(all.getSchedulesList()).setRevert(all.getRevert());
    if (!name.isEmpty()) {
      // Clones are other volumes, of which a client of this one must learn nothing.
      list.addAllClones(all.getClonesList());
    }
    return Reply.newBuilder().setListSnapshots(list).build();
  }

  /** A snapshot that has gone since it was listed uses no space. */
  private static Reply measure(KvReader state, MeasureSnapshot request) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(request.getVolume());
    List<SnapshotRecord> all =
        volume == null ? List.of() : catalogue.snapshots(volume.getVolume()).getSnapshotsList();
    Reply.Builder reply = Reply.newBuilder();
    for (SnapshotRecord each : all) {
      if (each.getSlot() == request.getSlot()) {
        SnapshotSpace space = new SnapshotSpace(state, all, each.getSnapshot());
        reply.setMeasureSnapshot(space.measure(request.getCursor(), FILES_PER_ANSWER));
      }
    }
    return reply.build();
  }

  private static @Nullable SnapshotRecord readable(List<SnapshotRecord> snapshots, int slot) {
    return snapshots.stream()
        .filter(each -> each.getSlot() == slot)
        .filter(each -> each.getState() == SnapshotRecord.State.READY && !each.getRestored())
        .findFirst()
        .orElse(null);
  }

  private static Reply diff(KvReader state, DiffSnapshots request) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(request.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return GONE;
    }
    VolumeSnapshotsRecord all = catalogue.snapshots(volume.getVolume());
    SnapshotRecord from = readable(all.getSnapshotsList(), request.getFrom());
    SnapshotRecord to = readable(all.getSnapshotsList(), request.getTo());
    if (from == null || (to == null && request.getTo() != 0)) {
      return GONE;
    }
    if (to == null && Reverting.isUnderWay(all.getRevert())) {
      return Replies.failure(ErrorCode.RESOURCE_BUSY, "the volume is being reverted");
    }
    Reply early = SnapshotSurvival.refusal(catalogue, volume);
    if (early != null) {
      return early;
    }
    long toId = to == null ? SnapshotDiff.PRESENT : to.getSnapshot();
    SnapshotDiff diff = new SnapshotDiff(state, all.getSnapshotsList(), from.getSnapshot(), toId);
    return Reply.newBuilder().setDiffSnapshots(diff.page(request, DIFF_KEYS_PER_ANSWER)).build();
  }

  private Reply changes(KvReader state, long session, ListChanges request) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume =
        request.getVolume().isEmpty()
            ? catalogue.volume(volumeOf(catalogue, session))
            : catalogue.volume(request.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return GONE;
    }
    List<SnapshotRecord> all = catalogue.snapshots(volume.getVolume()).getSnapshotsList();
    SnapshotRecord base = readable(all, request.getBase());
    SnapshotRecord target = readable(all, request.getTarget());
    boolean lists = request.getKind() == ListChanges.Kind.DIRECTORY;
    if (target == null || (base == null && !(lists && request.getBase() == 0))) {
      return GONE;
    }
    long baseId = base == null ? 0 : base.getSnapshot();
    if (baseId > target.getSnapshot()) {
      return Replies.failure(
          ErrorCode.INVALID_ARGUMENT,
          "snapshot %s is newer than %s: name the older one first"
              .formatted(base.getName(), target.getName()));
    }
    if (lists) {
      SnapshotView view = new SnapshotView(state, all, target.getSnapshot());
      Attributes directory = namespace.attributes(view, request.getDirectory());
      if (directory == null
          || directory.getVolume() != volume.getVolume()
          || directory.getType() != FileType.DIRECTORY) {
        return Replies.failure(
            ErrorCode.STALE_HANDLE,
            "snapshot %s has no directory %d".formatted(target.getName(), request.getDirectory()));
      }
    }
    Reply early = SnapshotSurvival.refusal(catalogue, volume);
    if (early != null) {
      return early;
    }
    try {
      ChangeList changes = new ChangeList(state, all, baseId, target.getSnapshot());
      return Reply.newBuilder().setListChanges(changes.page(request, DIFF_KEYS_PER_ANSWER)).build();
    } catch (Outcome e) {
      return Replies.failure(e.code(), e.getMessage());
    }
  }

  private Reply query(KvReader state, Request request) {
    Catalogue catalogue = new Catalogue(state);
    long volume = volumeOf(catalogue, request.getSession());
    List<SnapshotRecord> snapshots = catalogue.snapshots(volume).getSnapshotsList();
    SnapshotRecord snapshot = readable(snapshots, request.getSnapshot());
    NamedObjects named = NamedObjects.of(request);
    if (snapshot == null || named == null) {
      return GONE;
    }
    if (named.inodes().size() > Limits.AHEAD_MAX) {
      return Replies.failure(ErrorCode.BAD_REQUEST, "more than " + Limits.AHEAD_MAX + " inodes");
    }
    List<Attributes> found = new ArrayList<>();
    SnapshotView view = new SnapshotView(state, snapshots, snapshot.getSnapshot());
    for (long inode : named.inodes()) {
      // Rows that have not changed since are not kept apart from those of other volumes.
      Attributes attributes = namespace.attributes(view, inode);
      if (attributes == null || attributes.getVolume() != volume) {
        return Replies.failure(
            ErrorCode.STALE_HANDLE, "inode " + inode + " is not in snapshot " + snapshot.getName());
      }
      if (SnapshotSurvival.waits(catalogue, attributes.getSet())) {
        return Replies.failure(ErrorCode.SET_CLOSED, "a restore has not checked the file yet");
      }
      found.add(attributes);
    }
    if (request.hasReadDirectories()) {
      return listAll(view, found);
    }
    if (request.hasLocateObjects()) {
      return Reply.newBuilder()
          .setLocateObjects(
              LocateObjectsReply.newBuilder()
                  .addAllObjects(found.stream().map(view::objectOf).toList())
                  .setEpoch(found.isEmpty() ? 0 : epochOf(catalogue, found.getFirst())))
          .build();
    }
    Reply reply = namespace.query(view, request);
    if (!reply.hasAttributes()) {
      return reply;
    }
    Reply.Builder located = reply.toBuilder();
    Attributes file = reply.getAttributes().getAttributes();
    located
        .getAttributesBuilder()
        .setObject(view.objectOf(file))
        .setEpoch(epochOf(catalogue, file));
    return located.build();
  }

  private static long epochOf(Catalogue catalogue, Attributes file) {
    SetRecord set = catalogue.set(file.getSet());
    return set == null ? 0 : set.getConfig().getEpoch();
  }

  /** The first pages of as many of the directories as fit. */
  private Reply listAll(SnapshotView view, List<Attributes> directories) {
    ReadDirectoriesReply.Builder all = ReadDirectoriesReply.newBuilder();
    int entries = 0;
    int bytes = 0;
    for (Attributes directory : directories) {
      ReadDirectory.Builder read =
          ReadDirectory.newBuilder()
              .setInode(directory.getInode())
              .setEntriesMax(ENTRIES_AHEAD_MAX)
              .setWithAttributes(true);
      Reply page = namespace.query(view, Request.newBuilder().setReadDirectory(read).build());
      if (!Replies.isOk(page)) {
        return page;
      }
      all.addLeasedBuilder().setDirectory(directory).setPage(page.getReadDirectory());
      entries += page.getReadDirectory().getEntriesCount();
      bytes += page.getSerializedSize() + directory.getSerializedSize();
      if (entries >= ENTRIES_AHEAD_MAX || bytes >= Limits.HEADER_BYTES_MAX / 4) {
        break;
      }
    }
    return Reply.newBuilder().setReadDirectories(all).build();
  }
}
