package io.lockstep.metadata.catalogue;

import com.google.protobuf.UnknownFieldSet;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.MirrorCredentials;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorReport;
import io.lockstep.wire.message.PairRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RetireSnapshot;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Reads and writes what the log keeps about the mirroring of one volume (P51): its record, its
 * pairs, and the credentials for its source. Those have a row of their own, so that no listing can
 * show them by mistake. Immutable.
 */
public record VolumeMirroring(KvReader state, long volume) {
  /** The answer to a change in a session that may only read. */
  public static final Reply NOT_PROMOTED =
      Replies.failure(
          ErrorCode.READ_ONLY,
          "the volume was mounted as a mirror, or while it was demoted:"
              + " run 'lockstep mirror promote VOLUME', and mount it again");

  static final long MILLISECOND_NS = 1_000_000;

  private static final int TEXT_MAX = 1000;

  /** Of a volume that has never taken part in mirroring, the default instance. */
  public MirrorRecord record() {
    return new Catalogue(state).mirror(volume);
  }

  public MirrorCredentials credentials() {
    MirrorCredentials found =
        Catalogue.read(
            MirrorCredentials.parser(), state.get(Keys.of(Tables.MIRROR_CREDENTIALS, volume)));
    return found == null ? MirrorCredentials.getDefaultInstance() : found;
  }

  /** Whether the live tree belongs to the service, so that users see only pairs. */
  public boolean isMirror() {
    return isMirror(record());
  }

  public static boolean isMirror(MirrorRecord record) {
    MirrorRecord.State now = record.getState();
    return now != MirrorRecord.State.WRITABLE && now != MirrorRecord.State.DEMOTED;
  }

  /** The snapshots that can be read and belong to mirroring, oldest first. */
  List<SnapshotRecord> pairs() {
    return new Catalogue(state)
        .snapshots(volume).getSnapshotsList().stream()
            .filter(each -> each.hasPair() && !each.getRestored())
            .filter(each -> each.getState() == SnapshotRecord.State.READY)
            .toList();
  }

  /** The pairs that this site has committed, oldest first. */
  List<SnapshotRecord> history() {
    return pairs().stream().filter(each -> each.getPair().getCommittedMs() != 0).toList();
  }

  Optional<SnapshotRecord> pair(long id) {
    return pairs().stream().filter(each -> id != 0 && each.getPair().getId() == id).findFirst();
  }

  /** The pair from which the live tree stems, unless it was deleted or lost. */
  Optional<SnapshotRecord> base() {
    long base = record().getBaseSnapshot();
    return pairs().stream().filter(each -> each.getSnapshot() == base).findFirst();
  }

  boolean needsResync() {
    MirrorRecord record = record();
    return record.getNeedsResync() || (record.getBaseSnapshot() != 0 && base().isEmpty());
  }

  /** Whether the live tree is known to equal the pair with this id. */
  public boolean isCommitted(long id) {
    return !record().hasRound() && base().filter(it -> it.getPair().getId() == id).isPresent();
  }

  String name() {
    return new Catalogue(state).volume(volume).getName();
  }

  /** The answer to what a mirror or a demoted volume does not allow, such as "be written". */
  Reply refusal(String what) {
    String name = name();
    return Replies.failure(
        ErrorCode.READ_ONLY,
        "volume '%s' is %s, and cannot %s: 'lockstep mirror promote %s' makes it an ordinary volume"
            .formatted(name, isMirror() ? "a mirror" : "demoted", what, name));
  }

  /** OK, or why a user must not delete this snapshot without force. */
  public Reply checkDelete(SnapshotRecord snapshot) {
    String follower = snapshot.getPair().getFollower();
    if (follower.isEmpty() && snapshot.getSnapshot() != record().getBaseSnapshot()) {
      return Replies.OK;
    }
    String user = follower.isEmpty() ? "mirroring" : "the mirror '" + follower + "'";
    String needs = follower.isEmpty() ? "needs" : "pauses and needs";
    return Replies.failure(
        ErrorCode.NOT_PERMITTED,
        "%s goes on from snapshot '%s', and %s a resync without it: --force deletes it anyway"
            .formatted(user, snapshot.getName(), needs));
  }

  static Optional<SnapshotRecord> last(List<SnapshotRecord> snapshots) {
    return snapshots.stream().reduce((_, newer) -> newer);
  }

  static PairRow row(SnapshotRecord snapshot) {
    return PairRow.newBuilder()
        .setPair(snapshot.getPair())
        .setName(snapshot.getName())
        .setSlot(snapshot.getSlot())
        .build();
  }

  /** A report may come from another site, and ends up on terminals. */
  static MirrorReport printable(MirrorReport report) {
    return report.toBuilder()
        .setUnknownFields(UnknownFieldSet.getDefaultInstance())
        .setActivity(printable(report.getActivity()))
        .setError(printable(report.getError()))
        .build();
  }

  private static String printable(String text) {
    StringBuilder shown = new StringBuilder();
    text.codePoints()
        .limit(TEXT_MAX)
        .forEach(c -> shown.appendCodePoint(Character.isISOControl(c) ? '?' : c));
    return shown.toString();
  }

  static void put(KvTransaction state, long volume, MirrorRecord.Builder record) {
    state.put(Keys.of(Tables.MIRROR, volume), record.build().toByteArray());
  }

  static void put(KvTransaction state, long volume, MirrorCredentials credentials) {
    state.put(Keys.of(Tables.MIRROR_CREDENTIALS, volume), credentials.toByteArray());
  }

  static void forgetCredentials(KvTransaction state, long volume) {
    state.delete(Keys.of(Tables.MIRROR_CREDENTIALS, volume));
  }

  /** Lets {@code change} edit the pair of each snapshot that has one. */
  static void changePairs(
      KvTransaction state, long volume, Consumer<SnapshotRecord.Builder> change) {
    VolumeSnapshotsRecord before = new Catalogue(state).snapshots(volume);
    VolumeSnapshotsRecord.Builder all = before.toBuilder();
    all.getSnapshotsBuilderList().stream().filter(SnapshotRecord.Builder::hasPair).forEach(change);
    if (!all.build().equals(before)) {
      Catalogue.put(state, volume, all.build());
    }
  }

  /** Begins to delete a snapshot, unless a clone or a revert needs it. */
  static void maybeRetire(KvTransaction state, long volume, SnapshotRecord snapshot) {
    SnapshotOperations.retire(
        state,
        RetireSnapshot.newBuilder().setVolume(volume).setSnapshot(snapshot.getSnapshot()).build());
  }

  /** The answer to what must wait until a switch has ended. */
  Reply busy() {
    boolean joins = record().getState() == MirrorRecord.State.JOINING;
    return Replies.failure(
        ErrorCode.RESOURCE_BUSY,
        "volume '%s' is %s: try again when that has ended"
            .formatted(name(), joins ? "becoming a mirror" : "being promoted"));
  }
}
