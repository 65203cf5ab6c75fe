package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.Token;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.metadata.sets.RestoreQuorum;
import io.lockstep.wire.Convert;
import io.lockstep.wire.EpochJumps;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetEpoch;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.TokenMessage;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides which snapshots outlive a restore of the metadata (P34). The replicas may be ahead of the
 * restored log: the token of each object shows that. They may also be behind it, which only the
 * epoch and the stamp of their set show. Immutable.
 */
public final class SnapshotSurvival {
  private static final byte[] TOKEN = Keys.of(Tables.GIVEN_TOKEN);
  private static final byte[] TOKEN_INDEX = Keys.of(Tables.GIVEN_TOKEN_INDEX);

  private SnapshotSurvival() {}

  static void note(KvTransaction state, TokenMessage given, long index) {
    if (loggedToken(state).isOlderThan(Convert.token(given))) {
      state.put(TOKEN, given.toByteArray());
      state.put(TOKEN_INDEX, Keys.numbers(index));
    }
  }

  /**
   * lockd grants only after keeping, so the log has what was kept for all tokens up to this one.
   */
  private static Token loggedToken(KvReader state) {
    TokenMessage token = Catalogue.read(TokenMessage.parser(), state.get(TOKEN));
    return token == null ? Token.NONE : Convert.token(token);
  }

  /** Notes how far a replica must have come to have all bytes of the snapshot on its disk. */
  static SnapshotRecord onReady(KvReader state, SnapshotRecord snapshot) {
    Catalogue catalogue = new Catalogue(state);
    if (catalogue.level() < FeatureLevel.FOURTH) {
      return snapshot;
    }
    SnapshotRecord.Builder ready = snapshot.toBuilder().clearReadyEpochs();
    for (SetEpoch each : snapshot.getReopenedList()) {
      SetRecord set = catalogue.set(each.getSet());
      if (set != null) {
        ready.addReadyEpochs(each.toBuilder().setEpoch(set.getConfig().getEpoch()));
      }
    }
    return ready.setReadyStamp(new StampTable(state).number()).build();
  }

  /** The snapshots of lower levels have noted nothing, so they count as ready from now on. */
  static void onUpgrade(KvTransaction state) {
    Catalogue catalogue = new Catalogue(state);
    for (VolumeRecord volume : catalogue.volumes()) {
      VolumeSnapshotsRecord.Builder all = catalogue.snapshots(volume.getVolume()).toBuilder();
      for (int i = 0; i < all.getSnapshotsCount(); i++) {
        if (all.getSnapshots(i).getState() == SnapshotRecord.State.READY) {
          all.setSnapshots(i, onReady(state, all.getSnapshots(i)));
        }
      }
      if (all.getSnapshotsCount() > 0) {
        Catalogue.put(state, volume.getVolume(), all.build());
      }
    }
  }

  /** Returns the set with what the backup knows. An unfinished restore keeps its own values. */
  static SetRecord onRestore(KvTransaction state, SetRecord set) {
    Token token = loggedToken(state);
    if (token.equals(Token.NONE)) {
      giveUp(state, set.getVolume(), _ -> true);
      return set;
    }
    SetRecord.Builder next =
        set.toBuilder().setBackupEpoch(Math.max(set.getBackupEpoch(), set.getConfig().getEpoch()));
    if (RestorePhase.of(set).isUnderWay()) {
      if (set.hasFoundHistory() && isBehindBackup(set)) {
        // The replicas have a new epoch by now, which hides their half copies.
        giveUp(state, set.getVolume(), _ -> true);
      }
      return next.setBackupToken(set.getBackupToken()).build();
    }
    return next.setBackupToken(Convert.message(token))
        .setBackupStamp(new StampTable(state).number())
        .setBackupHistory(Lineage.position(state, Keys.numberOr0(state.get(TOKEN_INDEX))))
        .build();
  }

  /** The restore has chosen the replicas with which this set goes on. */
  static void onTakenOver(KvTransaction state, SetRecord set) {
    boolean otherHistory = hasJumped(set) || hasForked(state, set);
    giveUp(
        state,
        set.getVolume(),
        snapshot ->
            epochOf(set, snapshot.getReopenedList()).isPresent()
                && (otherHistory || isBehind(set, snapshot)));
  }

  /**
   * Another restore or a fallback may have given a high epoch to old bytes, or a high token to a
   * log that never saw these replicas.
   */
  private static boolean hasJumped(SetRecord set) {
    return EpochJumps.isBetween(set.getBackupEpoch(), set.getFoundEpoch())
        || EpochJumps.isBetween(set.getFoundEpoch(), set.getBackupEpoch());
  }

  /** Forked logs give out the same tokens, even if they make no file. */
  private static boolean hasForked(KvReader state, SetRecord set) {
    return Lineage.haveForked(set.getBackupHistory(), set.getFoundHistory())
        || InodeOrigins.of(state).stream()
            .anyMatch(log -> Lineage.haveForked(log, set.getFoundHistory()));
  }

  /**
   * Whether the replicas may have stopped between two ranges of this copy, which leaves no mark.
   */
  public static boolean mayBeHalfCopied(SetRecord set, Attributes object) {
    return isBehindBackup(set)
        && object.getNlink() == 0
        && object.getSize() > Limits.COPY_RANGE_BYTES;
  }

  private static boolean isBehindBackup(SetRecord set) {
    return set.getFoundEpoch() < set.getBackupEpoch()
        || set.getFoundStamp() + RestoreQuorum.LAG_MAX < set.getBackupStamp();
  }

  /** Such replicas may be older than any snapshot, even at the same epoch. */
  private static boolean isFromBeforeStamps(SetRecord set) {
    return set.getFoundStamp() == 0 && set.getBackupStamp() > RestoreQuorum.LAG_MAX;
  }

  private static boolean isBehind(SetRecord set, SnapshotRecord snapshot) {
    return set.getFoundEpoch()
            < epochOf(set, snapshot.getReadyEpochsList()).orElse(set.getBackupEpoch())
        || set.getFoundStamp() + RestoreQuorum.LAG_MAX < snapshot.getReadyStamp()
        || isFromBeforeStamps(set);
  }

  private static OptionalLong epochOf(SetRecord set, List<SetEpoch> epochs) {
    return epochs.stream()
        .filter(each -> each.getSet() == set.getConfig().getSet())
        .mapToLong(SetEpoch::getEpoch)
        .findAny();
  }

  /** From now on, these snapshots can only be deleted. */
  static void giveUp(KvTransaction state, long volume, Predicate<SnapshotRecord> lost) {
    VolumeSnapshotsRecord.Builder all = new Catalogue(state).snapshots(volume).toBuilder();
    all.getSnapshotsBuilderList().stream()
        .filter(snapshot -> lost.test(snapshot.build()))
        .forEach(snapshot -> snapshot.setRestored(true));
    if (all.getSnapshotsCount() > 0) {
      Catalogue.put(state, volume, all.build());
    }
  }

  /** Whether a restore has yet to find out which objects of this set snapshots may use. */
  public static boolean waits(Catalogue catalogue, long set) {
    SetRecord record = catalogue.set(set);
    return record != null && record.hasBackupToken() && RestorePhase.of(record).isUnderWay();
  }

  /** Refuses to use a snapshot as a whole while a set of its volume {@link #waits}; else null. */
  public static @Nullable Reply refusal(Catalogue catalogue, VolumeRecord volume) {
    return volume.getSetsList().stream().anyMatch(set -> waits(catalogue, set))
        ? Replies.failure(
            ErrorCode.RESOURCE_BUSY,
            "volume '"
                + volume.getName()
                + "' still waits for replicas after a metadata restore: see lockstep doctor")
        : null;
  }
}
