package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Stamp;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddVolume;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.RemoveVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RetireVolume;
import io.lockstep.wire.message.RootDirectory;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.UndeleteVolume;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeReply;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import io.lockstep.wire.posix.Layouts;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Creates and deletes volumes in steps. Each step is an operation of the log. A volume is CREATING
 * until all its replicas exist, then LIVE, and DELETING until all its replicas are gone. After a
 * restart, the master continues with the step that the log shows. Before DELETING, it may wait for
 * an undelete ({@link Deletions}). Immutable.
 */
public final class VolumeOperations {
  private static final Reply BAD_SEGMENT_SIZE =
      Replies.failure(
          ErrorCode.INVALID_ARGUMENT, "a segment size is a multiple of 4 KiB, up to 8 TiB");

  private final Namespace namespace;

  VolumeOperations(Namespace namespace) {
    this.namespace = namespace;
  }

  /** The reason why this is not a valid volume name, or null if it is valid. */
  public static String badName(String name) {
    boolean fine =
        !name.isEmpty()
            && name.length() <= 64
            && name.chars()
                .allMatch(c -> c < 128 && (Character.isLetterOrDigit(c) || "-_.".indexOf(c) >= 0))
            && Character.isLetterOrDigit(name.charAt(0));
    return fine
        ? null
        : "volume name '"
            + name
            + "' is not allowed: 1 to 64 letters, digits, '-', '_' and '.', a letter or digit"
            + " first";
  }

  /** Whether the request {@code requestId} has created this volume, and so is a repeat. */
  public static boolean isMadeFor(@Nullable VolumeRecord volume, long requestId) {
    return volume != null
        && requestId != 0
        && volume.getRequestId() == requestId
        && volume.getState() != VolumeRecord.State.DELETING;
  }

  Reply add(KvTransaction state, AddVolume add, long nowNs) {
    if (badName(add.getName()) != null) {
      return Replies.failure(ErrorCode.INVALID_ARGUMENT, badName(add.getName()));
    }
    if (!Layouts.isSegmentSize(Layouts.segmentBytes(add.getOptions()))) {
      return BAD_SEGMENT_SIZE;
    }
    if (add.getMembersCount() == 0
        || add.getMembersCount() > Limits.MEMBERS_MAX
        || add.getMinReplicas() > add.getMembersCount()) {
      return Replies.failure(ErrorCode.INVALID_ARGUMENT, "bad replica count");
    }
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord there = catalogue.volume(add.getName());
    if (isMadeFor(there, add.getRequestId())) {
      return reply(catalogue, there);
    }
    if (there != null) {
      return Replies.failure(
          ErrorCode.EXISTS, "there is a volume named '" + add.getName() + "' already");
    }
    long volumeId = Catalogue.nextId(state);

    VolumeRecord.Builder volume =
        VolumeRecord.newBuilder()
            .setVolume(volumeId)
            .setName(add.getName())
            .setReplicas(add.getReplicas())
            .setMinReplicas(add.getMinReplicas())
            .setState(VolumeRecord.State.CREATING)
            .setRequestId(add.getRequestId())
            .setCreatedNs(nowNs);
    if (catalogue.level() >= FeatureLevel.SECOND) {
      volume.getOptionsBuilder().setAcl(true);
    }

    if (add.hasOptions()) {
      volume.mergeOptions(add.getOptions());
    }
    if (add.hasRoot()) {
      volume.setRootDirectory(add.getRoot());
    }
    addSet(state, volume, add.getMembersList());
    Catalogue.put(state, volume.build());
    return reply(catalogue, volume.build());
  }

  /** Gives a volume that is not yet LIVE one more set. The caller stores the volume. */
  static void addSet(
      KvTransaction state, VolumeRecord.Builder volume, List<MemberMessage> members) {
    SetConfigMessage config = SetOperations.firstConfig(state, volume.getMinReplicas(), members);
    Catalogue.put(
        state,
        SetRecord.newBuilder()
            .setVolume(volume.getVolume())
            .setReason("volume created")
            .setConfig(config)
            .build());
    volume.addSets(config.getSet());
  }

  Reply publish(KvTransaction state, long id, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(id);
    if (volume == null || volume.getState() == VolumeRecord.State.DELETING) {
      return Replies.failure(ErrorCode.NOT_FOUND, "volume " + id + " is gone");
    }
    if (volume.getState() == VolumeRecord.State.LIVE) {
      return reply(catalogue, volume);
    }
    VolumeRecord live =
        volume.toBuilder()
            .setRoot(createRoot(state, volume, new Stamp(nowNs, 0)))
            .setState(VolumeRecord.State.LIVE)
            .build();
    Catalogue.put(state, live);
    return reply(catalogue, live);
  }

  private long createRoot(KvTransaction state, VolumeRecord volume, Stamp stamp) {
    if (!volume.hasRootDirectory()) {
      return namespace.createVolumeRoot(state, volume.getVolume(), stamp);
    }
    RootDirectory root = volume.getRootDirectory();
    return namespace.createVolumeRoot(
        state, volume.getVolume(), root.getUid(), root.getGid(), root.getMode(), stamp);
  }

  /** Sets the options that are present, and leaves the others. */
  Reply configure(KvTransaction state, ConfigureVolume change) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(change.getName());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + change.getName() + "'");
    }
    if (change.getOptions().getQuotaBytes() < 0 || change.getOptions().getFilesMax() < 0) {
      return Replies.failure(ErrorCode.INVALID_ARGUMENT, "a quota must be below 2^63");
    }
    if (!Layouts.isSegmentSize(Layouts.segmentBytes(change.getOptions()))) {
      return BAD_SEGMENT_SIZE;
    }
    VolumeRecord changed = volume.toBuilder().mergeOptions(change.getOptions()).build();
    if (changed.getOptions().getAcl() != volume.getOptions().getAcl()) {
      Reply checked = VolumeAcls.checkChange(state, namespace, volume);
      if (!Replies.isOk(checked)) {
        return checked;
      }
      changed = changed.toBuilder().setAclsSince(Catalogue.nextId(state)).build();
      Catalogue.put(state, changed);
      return MirrorSessions.endServices(state, volume.getVolume(), reply(catalogue, changed));
    }
    Catalogue.put(state, changed);
    return reply(catalogue, changed);
  }

  /**
   * How many replicas in step the writes of a volume need.
   *
   * @param wanted 0 = a majority
   */
  public static int minReplicas(int replicas, int wanted) {
    return wanted == 0 ? replicas / 2 + 1 : wanted;
  }

  /** The reason why a volume cannot have so many replicas, or null if it can. */
  public static @Nullable String badReplicas(int replicas) {
    return replicas < 1 || replicas > Limits.MEMBERS_MAX
        ? "a volume has 1 to " + Limits.MEMBERS_MAX + " replicas, not " + replicas
        : null;
  }

  /** The reason why writes cannot need so many replicas, or null if they can. */
  public static @Nullable String badMinReplicas(int replicas, int least) {
    return least < 1 || least > replicas
        ? "min-replicas must be 1 to " + replicas + ", not " + least
        : null;
  }

  Reply retire(KvTransaction state, RetireVolume retire, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(retire.getVolume());
    if (volume == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "volume " + retire.getVolume() + " is gone");
    }
    if (volume.hasDeletion() || retire.getDeletion() != 0) {
      return retireAgain(state, volume, retire);
    }
    List<CloneRecord> clones = CloneRecords.underWay(catalogue.snapshots(volume.getVolume()));
    if (!clones.isEmpty()) {
      return CloneRecords.busyWith(clones.getFirst());
    }
    if (volume.getState() == VolumeRecord.State.LIVE) {
      for (SessionRecord session : catalogue.sessions()) {
        if (session.getVolume() == volume.getVolume() && !MirrorSessions.isOfService(session)) {
          return Replies.failure(
              ErrorCode.RESOURCE_BUSY,
              "volume '"
                  + volume.getName()
                  + "' is mounted on "
                  + session.getHost()
                  + " at "
                  + session.getMountPoint());
        }
      }
      long files = namespace.usage(state, volume.getVolume()).files();
      if (files > 0 && !retire.getForce()) {
        return Replies.failure(
            ErrorCode.NOT_EMPTY,
            "volume '"
                + volume.getName()
                + "' holds "
                + files
                + " files and directories: --force deletes them, too");
      }
      VolumeSnapshotsRecord all = catalogue.snapshots(volume.getVolume());
      long snapshots = UndoSnapshots.countOthers(all);
      if (snapshots > 0 && !retire.getForce()) {
        return Replies.failure(
            ErrorCode.NOT_EMPTY,
            "volume '"
                + volume.getName()
                + "' has "
                + snapshots
                + " snapshots: --force deletes them, too");
      }
      boolean whole = volume.getOptions().getRestoredAt().isEmpty();
      if (retire.getWaits() && whole && (files > 0 || all.getSnapshotsCount() > 0)) {
        Reply waits = reply(catalogue, Deletions.begin(state, volume, nowNs));
        return MirrorSessions.endServices(state, volume.getVolume(), waits);
      }
    }
    CloneRecords.maybeFail(state, volume, "the new volume was deleted");
    VolumeRecord retired = volume.toBuilder().setState(VolumeRecord.State.DELETING).build();
    Catalogue.put(state, retired);
    return MirrorSessions.endServices(state, volume.getVolume(), reply(catalogue, retired));
  }

  /** An order that names an earlier deletion was overtaken by an undelete. */
  private static Reply retireAgain(KvTransaction state, VolumeRecord volume, RetireVolume order) {
    if (order.getDeletion() == 0 && order.getWaits()) {
      return reply(new Catalogue(state), volume);
    }
    if (order.getDeletion() != 0 && order.getDeletion() != volume.getDeletion().getId()) {
      return Replies.failure(
          ErrorCode.CONFLICT, "volume '" + volume.getName() + "' was undeleted meanwhile");
    }
    return reply(new Catalogue(state), Deletions.end(state, volume));
  }

  static Reply undelete(KvTransaction state, UndeleteVolume order) {
    String name = order.getName();
    if (badName(name) != null) {
      return Replies.failure(ErrorCode.INVALID_ARGUMENT, badName(name));
    }
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(order.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(ErrorCode.NOT_FOUND, "the volume is deleted for good");
    }
    if (!volume.hasDeletion()) {
      return volume.getName().equals(name)
          ? reply(catalogue, volume)
          : Replies.failure(
              ErrorCode.NOT_FOUND, "the volume is back already, as '" + volume.getName() + "'");
    }
    if (catalogue.volume(name) != null) {
      return Replies.failure(ErrorCode.EXISTS, "there is a volume named '" + name + "' already");
    }
    VolumeRecord back = volume.toBuilder().clearDeletion().setName(name).build();
    Catalogue.put(state, back);
    return reply(catalogue, back);
  }

  Reply remove(KvTransaction state, RemoveVolume remove) {
    VolumeRecord volume = new Catalogue(state).volume(remove.getVolume());
    if (volume == null) {
      return Replies.OK;
    }
    if (volume.getState() != VolumeRecord.State.DELETING) {
      return Replies.failure(
          ErrorCode.CONFLICT, "volume '" + volume.getName() + "' is not being deleted");
    }
    int rowsMax = Math.max(1, remove.getRowsMax());
    for (SnapshotRecord snapshot :
        new Catalogue(state).snapshots(volume.getVolume()).getSnapshotsList()) {
      if (namespace.purgeSnapshot(state, snapshot.getSnapshot(), rowsMax)) {
        return Replies.failure(ErrorCode.BUSY, "rows of a snapshot may be left");
      }
    }
    long next = namespace.purge(state, volume.getVolume(), volume.getPurgeCursor(), rowsMax);
    if (next != 0) {
      Catalogue.put(state, volume.toBuilder().setPurgeCursor(next).build());
      return Replies.failure(ErrorCode.BUSY, "inodes are left");
    }
    forget(state, volume);
    return Replies.OK;
  }

  /** Removes the records of a volume that has no inodes. */
  static void forget(KvTransaction state, VolumeRecord volume) {
    for (long set : volume.getSetsList()) {
      state.delete(Keys.of(Tables.SET, set));
      Answers.deleteRange(state, Keys.of(Tables.DEAD, set), Keys.of(Tables.DEAD, set + 1));
      Answers.deleteRange(
          state, Keys.of(Tables.DEAD_WAITING, set), Keys.of(Tables.DEAD_WAITING, set + 1));
    }
    state.delete(Keys.of(Tables.SNAPSHOTS, volume.getVolume()));
    state.delete(Keys.of(Tables.MIRROR, volume.getVolume()));
    VolumeMirroring.forgetCredentials(state, volume.getVolume());
    state.delete(Keys.of(Tables.VOLUME, volume.getVolume()));
  }

  /** The answer to a request that creates or changes this volume. */
  public static Reply reply(Catalogue catalogue, VolumeRecord volume) {
    return Reply.newBuilder()
        .setVolume(VolumeReply.newBuilder().setVolume(row(catalogue, volume)))
        .build();
  }

  /** Describes a volume for people. */
  public static VolumeRow.Builder row(Catalogue catalogue, VolumeRecord volume) {
    VolumeRow.Builder row = VolumeRow.newBuilder();
    if (volume.hasDeletion()) {
      row.setDeletion(volume.getDeletion());
    }
    return row.setVolume(volume.getVolume())
        .setName(volume.getName())
        .setReplicas(volume.getReplicas())
        .setMinReplicas(volume.getMinReplicas())
        .setRoot(volume.getRoot())
        .addAllSets(catalogue.configs(volume))
        .setState(Deletions.waits(volume) ? Deletions.STATE : volume.getState().name())
        .setOptions(volume.getOptions())
        .setMirror(VolumeMirroring.isMirror(catalogue.mirror(volume.getVolume())))
        .addAllBackups(volume.getBackupsList())
        .setMissingSets(MissingSets.of(volume).size())
        .setCreatedMs(volume.getCreatedNs() / 1_000_000);
  }
}
