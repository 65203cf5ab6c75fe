package io.lockstep.metadata.catalogue;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.TokenRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;

/**
 * Prepares a state from a backup for its new life (P6). The cluster went on after the backup, so
 * storage daemons and mounts know terms, epochs, sessions and inodes that the backup does not. All
 * these numbers begin anew above any that the cluster can have reached since.
 *
 * <p>The new numbers follow from the time of day, so a later restore begins above an earlier one,
 * whichever backups they use. Immutable.
 */
public final class Restoring {
  /**
   * On average, no number rises faster. Counted from 1970, inodes then keep to 48 bits until 2106.
   * They also lie above those of releases that added 2^20 for each second of a backup's age, up to
   * an age of three years.
   */
  public static final long PER_SECOND = 1L << 16;

  /** A clock beyond this time is wrong, and would use up the inode numbers. */
  public static final long SECONDS_MAX = 4_000_000_000L;

  /** All numbers begin alike, but one entry of the log may use many inodes. */
  private static final long AHEAD_OF_INDEX_MAX = 1L << 36;

  private static final long SECOND_NS = 1_000_000_000L;

  /** By how much the clocks of two machines may differ. */
  private static final long CLOCKS_SECONDS = 600;

  private final long takenNs;
  private final long nowNs;
  private final long floor;

  /**
   * @param takenNs when the backup was taken
   * @param nowNs when it is restored; not before {@code takenNs}
   */
  public Restoring(long takenNs, long nowNs) {
    this(takenNs, nowNs, 0);
  }

  /**
   * @param seenIndex an entry of the log that a daemon remembers, and that the clock may not have
   *     reached
   */
  public Restoring(long takenNs, long nowNs, long seenIndex) {
    this.takenNs = takenNs;
    this.nowNs = nowNs;
    this.floor = Math.max(numbersIn(nowNs), seenIndex == 0 ? 0 : seenIndex + AHEAD_OF_INDEX_MAX);
  }

  /** The number with which the restored master goes on, for this one of the backup. */
  public long raised(long number) {
    // The second is larger only if the clock of an earlier restore was ahead.
    return Math.max(floor, number + numbersIn(nowNs - takenNs) + 1);
  }

  private static long numbersIn(long timeNs) {
    return timeNs / SECOND_NS * PER_SECOND + timeNs % SECOND_NS * PER_SECOND / SECOND_NS;
  }

  /** A state below the oldest served feature level is migrated, too (P19). */
  public void apply(KvTransaction state, Namespace namespace) {
    // First, so that all else meets a state that a backup right after a migration would have.
    Levels.PRODUCTION.raise(state, Levels.forced(FeatureLevel.OLDEST_SERVED));
    Catalogue catalogue = new Catalogue(state);
    long nextInode = namespace.nextInode(state);
    InodeOrigins.onRestore(state, nextInode);
    namespace.skipInodes(state, raised(nextInode) - nextInode);
    raise(state, Tables.NEXT_ID);
    raise(state, Tables.LOCKD_TERM);
    EventOperations.onRestore(state, takenNs, nowNs, CLOCKS_SECONDS * SECOND_NS);
    for (SessionRecord session : catalogue.sessions()) {
      // Its mount has seen a later state of the cluster, and must begin anew.
      SessionRows.endSession(state, session.getSession());
    }
    CourtesyStates.deleteIf(state, _ -> true);
    for (TokenRecord token : new Identities(state).tokens()) {
      // It may have been used since the backup.
      Identities.removeToken(state, token.getId());
    }
    for (VolumeRecord volume : catalogue.volumes()) {
      if (volume.getState() == VolumeRecord.State.CREATING) {
        // It may have been written since, and a creation that fails deletes its replicas.
        VolumeOperations.forget(state, volume);
        continue;
      }
      maybeEndRevert(state, namespace, volume);
      new MirrorSwitches(state, volume.getVolume(), nowNs).onRestore();
      // The clone may have been completed and written since, so only an operator may delete it.
      CloneRecords.maybeFail(
          state, volume, "the master was restored from a backup, so delete the new volume");
      // These may have been published and written since. They are adopted, and must not be deleted.
      VolumeRecord.Builder restored =
          catalogue.volume(volume.getVolume()).toBuilder().clearUnpublished();
      Deletions.onRestore(restored);
      MissingSets.onRestore(restored, nextInode);
      Catalogue.put(state, restored.build());
    }
    rescueTemporaryFiles(state, namespace);
    for (SetRecord set : catalogue.sets()) {
      VolumeRecord volume = catalogue.volume(set.getVolume());
      if (volume != null && volume.getState() == VolumeRecord.State.LIVE) {
        Catalogue.put(state, close(SnapshotSurvival.onRestore(state, set)));
      }
    }
    // These come last, because the sets note the backup's stamp and lineage.
    StampTable.onRestore(state, raised(new StampTable(state).number()));
    Lineage.onRestore(state, nowNs);
  }

  /**
   * Shuts out a client or machine, also one that has joined after the backup.
   *
   * @param entry its name, or the text of another {@link io.lockstep.core.Revocation}
   */
  public static void revoke(KvTransaction state, String entry, long nowNs) {
    RevokeIdentity revoke = Identities.operation(entry);
    new IdentityOperations(IdentityRules.PRODUCTION).revoke(state, revoke, nowNs);
    if (revoke.getBelowGeneration() == 0) {
      Followers.onRevoked(state, revoke.getName());
    }
  }

  private void maybeEndRevert(KvTransaction state, Namespace namespace, VolumeRecord volume) {
    long id = volume.getVolume();
    VolumeSnapshotsRecord all = new Catalogue(state).snapshots(id);
    if (volume.getState() == VolumeRecord.State.LIVE && Reverting.isUnderWay(all.getRevert())) {
      RevertRecord ended = namespace.reverting(state, id, all, takenNs).endForRestore();
      RevertOperations.put(state, id, all, ended);
    }
  }

  /** They may have been linked since the backup. Without a name, the reaper would delete them. */
  private void rescueTemporaryFiles(KvTransaction state, Namespace namespace) {
    Catalogue catalogue = new Catalogue(state);
    for (long file : namespace.temporaryFiles(state)) {
      long id = namespace.attributes(state, file).getVolume();
      VolumeRecord volume = catalogue.volume(id);
      if (volume != null && volume.getState() == VolumeRecord.State.LIVE) {
        namespace.rescue(
            namespace.keeping(state, catalogue.snapshots(id).getSnapshotsList()),
            volume.getRoot(),
            file,
            nowNs);
      }
    }
  }

  private void raise(KvTransaction state, byte table) {
    byte[] key = Keys.of(table);
    state.put(key, Keys.numbers(raised(Keys.numberOr0(state.get(key)))));
  }

  /**
   * Closes a set until the master has asked the members which of them are in step. At epoch 0, no
   * member gives up the configuration that it has. No run of a daemon has incarnation 0, so none
   * counts as in step.
   */
  private SetRecord close(SetRecord set) {
    long newest = Math.max(set.getConfig().getEpoch(), set.getRestoredEpoch());
    SetConfigMessage.Builder config = set.getConfig().toBuilder().setEpoch(0).setOpen(false);
    for (MemberMessage.Builder member : config.getMembersBuilderList()) {
      member.setMode(MemberMode.RW.number()).setIncarnation(0);
    }
    SetRecord.Builder closed = anew(set, raised(newest), takenNs).clearFallbackEpoch();
    return closed.setConfig(config).setReason("restored from a backup").build();
  }

  /** Begins a restore or fallback of this set, and forgets what the last one has found. */
  static SetRecord.Builder anew(SetRecord set, long epoch, long timeNs) {
    SetRecord.Builder next = set.toBuilder().setRestoredEpoch(epoch).setRestoredNs(timeNs);
    return next.clearFoundEpoch().clearFoundStamp().clearFoundHistory();
  }
}
