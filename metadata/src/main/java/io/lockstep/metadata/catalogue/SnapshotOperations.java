package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Shell;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.CutSnapshot;
import io.lockstep.wire.message.KeptObject;
import io.lockstep.wire.message.MirrorCut;
import io.lockstep.wire.message.PruneSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RetireSnapshot;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.SetEpoch;
import io.lockstep.wire.message.SnapshotReady;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.SnapshotRecord.State;
import io.lockstep.wire.message.SnapshotReply;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.StartLockdReply;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Creates and deletes snapshots, and keeps the bytes of files for them. Each step is an operation
 * of the log. A snapshot is CUT until its bytes are durable on the members, then READY, and
 * DELETING until nothing is kept for it any more. Immutable.
 */
public final class SnapshotOperations {
  public static final int SNAPSHOTS_MAX = 256;

  /** A mount puts the slot into 15 bits of its inode numbers, and leaves out the first and last. */
  private static final int SLOT_MAX = 32_766;

  private static final int NAME_BYTES_MAX = 255;

  /** Lets mirroring refuse a snapshot, and act in the same step as its own ones (P51). */
  interface MirrorCuts {
    Reply checkCut(KvTransaction state, long volume, @Nullable MirrorCut cut, long nowNs);

    Reply onCut(KvTransaction state, long volume, SnapshotRecord snapshot, Reply reply);

    Reply checkWanted(KvTransaction state, long volume, MirrorCut cut);

    void onReady(KvTransaction state, long volume, SnapshotRecord ready, long nowNs);
  }

  private final Namespace namespace;
  private final MirrorCuts mirrors;

  SnapshotOperations(Namespace namespace, MirrorCuts mirrors) {
    this.mirrors = mirrors;
    this.namespace = namespace;
  }

  /** The reason why a snapshot cannot have this name, or null if it can. */
  public static @Nullable String badName(String name) {
    boolean fine =
        !name.isEmpty()
            && !name.equals(".")
            && !name.equals("..")
            && name.indexOf('/') < 0
            && name.indexOf('\0') < 0
            && name.getBytes(StandardCharsets.UTF_8).length <= NAME_BYTES_MAX;
    return fine
        ? null
        : "'" + name + "' is no name for a snapshot: it must be valid as a file name";
  }

  /**
   * The same for a snapshot that is not in the log yet. Entries of earlier versions may have
   * control characters, and must be executed as they were then.
   */
  public static @Nullable String badNewName(String name) {
    return name.chars().anyMatch(Character::isISOControl)
        ? Shell.quote(name)
            + " has a control character: choose a name without tabs, line breaks and the like"
        : badName(name);
  }

  /**
   * The reason why the volume cannot have a further snapshot of this name, or null if it can.
   * Snapshots that undo a revert have a limit of their own, so they displace no other.
   */
  public static @Nullable Reply refusal(VolumeSnapshotsRecord all, String name, boolean undoes) {
    if (badName(name) != null) {
      return Replies.failure(ErrorCode.INVALID_ARGUMENT, badName(name));
    }
    if (Reverting.isUnderWay(all.getRevert())) {
      return busyWith(all.getRevert());
    }
    if (named(all, name) != null) {
      return Replies.failure(ErrorCode.EXISTS, "there is a snapshot named '" + name + "' already");
    }
    if (undoes) {
      return UndoSnapshots.refusal(all);
    }
    long count = UndoSnapshots.countOthers(all);
    if (count >= SNAPSHOTS_MAX) {
      return Replies.failure(
          ErrorCode.QUOTA_EXCEEDED, "the volume has " + count + " snapshots: delete one first");
    }
    return null;
  }

  /** The answer to a request that has to wait for the end of a revert. */
  static Reply busyWith(RevertRecord revert) {
    return Replies.failure(
        ErrorCode.RESOURCE_BUSY,
        String.format(
            "the volume is being reverted to snapshot '%s': try again when that has ended",
            revert.getName()));
  }

  /** The snapshot that has this name, or null. The name of one that is being deleted is free. */
  public static @Nullable SnapshotRecord named(VolumeSnapshotsRecord all, String name) {
    return all.getSnapshotsList().stream()
        .filter(each -> each.getName().equals(name) && each.getState() != State.DELETING)
        .findFirst()
        .orElse(null);
  }

  /** The reason why no snapshot of this name can be read, or null if one can. */
  static @Nullable Reply unreadable(Catalogue catalogue, VolumeRecord volume, String name) {
    SnapshotRecord snapshot = named(catalogue.snapshots(volume.getVolume()), name);
    if (snapshot == null || snapshot.getState() != State.READY) {
      return Replies.failure(ErrorCode.NOT_FOUND, "there is no snapshot named '" + name + "'");
    }
    if (snapshot.getRestored()) {
      return Replies.failure(
          ErrorCode.INVALID_ARGUMENT,
          "snapshot '" + name + "' comes from a backup, and can only be deleted");
    }
    return SnapshotSurvival.refusal(catalogue, volume);
  }

  /** Whether the bytes of a file must be kept before somebody may write it. */
  public static boolean isWanted(Namespace namespace, KvReader state, long inode) {
    return namespace.isWanted(state, snapshotsOf(namespace, state, inode), inode);
  }

  /** The snapshots of the volume of an inode, oldest first. */
  static List<SnapshotRecord> snapshotsOf(Namespace namespace, KvReader state, long inode) {
    Attributes attributes = namespace.attributes(state, inode);
    return attributes == null
        ? List.of()
        : new Catalogue(state).snapshots(attributes.getVolume()).getSnapshotsList();
  }

  /** The transaction to change the names of a volume with: it keeps what snapshots need. */
  KvTransaction keeping(KvTransaction state, long volume) {
    return namespace.keeping(state, new Catalogue(state).snapshots(volume).getSnapshotsList());
  }

  Reply cut(KvTransaction state, CutSnapshot cut, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(cut.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(ErrorCode.NOT_FOUND, "volume " + cut.getVolume() + " is gone");
    }
    if (cut.getLockdTerm() != catalogue.lockdTerm()) {
      return Replies.failure(
          ErrorCode.CONFLICT, "lockd of term " + catalogue.lockdTerm() + " has begun");
    }
    if (volume.getSetsCount() > 1 + cut.getAddedSets()) {
      return Replies.failure(
          ErrorCode.CONFLICT, "the volume has a new replica set, which is not frozen");
    }
    VolumeSnapshotsRecord all = catalogue.snapshots(cut.getVolume());
    Reply refusal = refusal(all, cut.getName(), !cut.getBeforeRevertTo().isEmpty());
    if (refusal != null) {
      return refusal;
    }
    Reply allowed =
        mirrors.checkCut(state, cut.getVolume(), cut.hasMirror() ? cut.getMirror() : null, nowNs);
    if (!Replies.isOk(allowed)) {
      return allowed;
    }
    if (!Delegations.inVolume(state, cut.getVolume()).isEmpty()) {
      return Replies.failure(ErrorCode.CONFLICT, "a mount has yet to send its changes");
    }
    Delegations.forgetInVolume(state, cut.getVolume());
    int slot = nextSlot(all);
    SnapshotRecord.Builder sized = SnapshotRecord.newBuilder();
    if (!volume.getOptions().getOwner().isEmpty() && catalogue.level() >= FeatureLevel.FOURTH) {
      sized.setChargedBytes(namespace.charged(state, volume.getVolume()).bytes());
    }
    if (cut.hasMirror()) {
      sized.setMirror(cut.getMirror());
    }
    SnapshotRecord snapshot =
        sized
            .setSnapshot(namespace.nextInode(state))
            .setName(cut.getName())
            .setSlot(slot)
            .setState(State.CUT)
            .setCreatedNs(nowNs)
            .setRequestId(cut.getRequestId())
            .setEverySeconds(cut.getEverySeconds())
            .setBeforeRevertTo(cut.getBeforeRevertTo())
            .addAllReopened(reopened(catalogue, volume))
            .build();
    namespace.skipInodes(state, 1);
    Catalogue.put(
        state, cut.getVolume(), all.toBuilder().addSnapshots(snapshot).setLastSlot(slot).build());
    return cut.hasMirror()
        ? mirrors.onCut(state, cut.getVolume(), snapshot, reply(snapshot))
        : reply(snapshot);
  }

  /** A slot is used again as late as possible: a mount may still know the former snapshot in it. */
  private static int nextSlot(VolumeSnapshotsRecord all) {
    Set<Integer> taken =
        all.getSnapshotsList().stream().map(SnapshotRecord::getSlot).collect(Collectors.toSet());
    int slot = all.getLastSlot() % SLOT_MAX + 1;
    while (taken.contains(slot)) {
      slot = slot % SLOT_MAX + 1;
    }
    return slot;
  }

  private static List<SetEpoch> reopened(Catalogue catalogue, VolumeRecord volume) {
    return volume.getSetsList().stream()
        .map(set ->
            SetEpoch.newBuilder()
                .setSet(set)
                .setEpoch(catalogue.set(set).getConfig().getReopenedEpoch())
                .build())
        .toList();
  }

  Reply ready(KvTransaction state, SnapshotReady ready, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    VolumeSnapshotsRecord all = catalogue.snapshots(ready.getVolume());
    int index = index(all, ready.getSnapshot());
    if (index < 0 || all.getSnapshots(index).getState() == State.DELETING) {
      return Replies.failure(ErrorCode.NOT_FOUND, "the snapshot is gone");
    }
    SnapshotRecord snapshot = all.getSnapshots(index);
    VolumeRecord volume = catalogue.volume(ready.getVolume());
    // Sets that were published after the cut have no file of the snapshot.
    if (!snapshot
        .getReopenedList()
        .equals(reopened(catalogue, volume).subList(0, snapshot.getReopenedCount()))) {
      return Replies.failure(
          ErrorCode.CONFLICT, "all replicas lost power before the snapshot was durable");
    }
    if (snapshot.hasMirror()) {
      Reply wanted = mirrors.checkWanted(state, ready.getVolume(), snapshot.getMirror());
      if (!Replies.isOk(wanted)) {
        return wanted;
      }
    }
    SnapshotRecord made =
        SnapshotSurvival.onReady(state, snapshot).toBuilder().setState(State.READY).build();
    replace(state, ready.getVolume(), made);
    if (made.hasMirror()) {
      mirrors.onReady(state, ready.getVolume(), made, nowNs);
    }
    return reply(made);
  }

  /** Stores the changed record of a snapshot that is in the list. */
  static void replace(KvTransaction state, long volume, SnapshotRecord snapshot) {
    VolumeSnapshotsRecord all = new Catalogue(state).snapshots(volume);
    int index = index(all, snapshot.getSnapshot());
    Catalogue.put(state, volume, all.toBuilder().setSnapshots(index, snapshot).build());
  }

  static Reply retire(KvTransaction state, RetireSnapshot retire) {
    VolumeSnapshotsRecord all = new Catalogue(state).snapshots(retire.getVolume());
    RevertRecord revert = all.getRevert();
    if (Reverting.isUnderWay(revert) && revert.getSnapshot() == retire.getSnapshot()) {
      return busyWith(revert);
    }
    for (CloneRecord clone : CloneRecords.underWay(all)) {
      if (clone.getSnapshot() == retire.getSnapshot()) {
        return CloneRecords.busyWith(clone);
      }
    }
    int index = index(all, retire.getSnapshot());
    if (index < 0) {
      return Replies.OK;
    }
    SnapshotRecord snapshot = all.getSnapshots(index).toBuilder().setState(State.DELETING).build();
    replace(state, retire.getVolume(), snapshot);
    return reply(snapshot);
  }

  Reply prune(KvTransaction state, PruneSnapshot prune, long nowNs) {
    VolumeSnapshotsRecord all = new Catalogue(state).snapshots(prune.getVolume());
    int index = index(all, prune.getSnapshot());
    if (index < 0) {
      return Replies.OK;
    }
    if (all.getSnapshots(index).getState() != State.DELETING) {
      return Replies.failure(ErrorCode.CONFLICT, "the snapshot is not being deleted");
    }
    int rowsMax = Math.max(1, prune.getRowsMax());
    if (namespace.prune(state, all.getSnapshotsList(), prune.getSnapshot(), rowsMax, nowNs)) {
      return Replies.failure(ErrorCode.BUSY, "rows are left");
    }
    Catalogue.put(state, prune.getVolume(), all.toBuilder().removeSnapshots(index).build());
    return Replies.OK;
  }

  Reply keep(KvTransaction state, long inode, long nowNs) {
    return Reply.newBuilder()
        .setKeepObject(
            namespace.keepObject(state, snapshotsOf(namespace, state, inode), inode, nowNs))
        .build();
  }

  Reply kept(KvTransaction state, KeptObject kept, long nowNs) {
    List<SnapshotRecord> snapshots = snapshotsOf(namespace, state, kept.getInode());
    namespace.keptObject(
        state, snapshots, kept.getInode(), kept.getObject(), !kept.getGivenUp(), nowNs);
    return namespace.isWanted(state, snapshots, kept.getInode())
        ? Replies.failure(ErrorCode.CONFLICT, "a snapshot needs the file as it is")
        : Replies.OK;
  }

  /** The snapshots for which files must be kept when a new term of lockd begins. */
  static List<StartLockdReply.Cut> cuts(Catalogue catalogue) {
    List<StartLockdReply.Cut> cuts = new ArrayList<>();
    for (VolumeRecord volume : catalogue.volumes()) {
      catalogue.snapshots(volume.getVolume()).getSnapshotsList().stream()
          .filter(snapshot -> snapshot.getState() != State.DELETING)
          .reduce((_, newer) -> newer)
          .ifPresent(newest ->
              cuts.add(
                  StartLockdReply.Cut.newBuilder()
                      .setSnapshot(newest.getSnapshot())
                      .addAllSets(volume.getSetsList())
                      .build()));
    }
    return cuts;
  }

  /** The place of a snapshot in the list, or -1. */
  private static int index(VolumeSnapshotsRecord all, long snapshot) {
    for (int i = 0; i < all.getSnapshotsCount(); i++) {
      if (all.getSnapshots(i).getSnapshot() == snapshot) {
        return i;
      }
    }
    return -1;
  }

  /** The answer to a request that creates this snapshot. */
  public static Reply reply(SnapshotRecord snapshot) {
    return Reply.newBuilder()
        .setSnapshot(
            SnapshotReply.newBuilder().setId(snapshot.getSnapshot()).setSnapshot(row(snapshot)))
        .build();
  }

  /** Describes a snapshot for people and mounts. */
  public static SnapshotRow row(SnapshotRecord snapshot) {
    SnapshotRow.Builder row = SnapshotRow.newBuilder();
    if (snapshot.hasChargedBytes()) {
      row.setChargedBytes(snapshot.getChargedBytes());
    }
    if (snapshot.hasPair()) {
      row.setPair(snapshot.getPair());
    }
    return row.setName(snapshot.getName())
        .setSlot(snapshot.getSlot())
        .setState(snapshot.getRestored() ? "RESTORED" : snapshot.getState().name())
        .setCreatedMs(snapshot.getCreatedNs() / 1_000_000)
        .setEverySeconds(snapshot.getEverySeconds())
        .setExpiresMs(UndoSnapshots.expiresNs(snapshot) / 1_000_000)
        .build();
  }
}
