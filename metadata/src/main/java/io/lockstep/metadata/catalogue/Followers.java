package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AskSource;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.Follower;
import io.lockstep.wire.message.MirrorCut;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRecordOrBuilder;
import io.lockstep.wire.message.Pair;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.SourceReply;
import io.lockstep.wire.message.VolumeRecord;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Keeps what a source knows of its mirrors (P51). Each may own two snapshots of the volume, and
 * waits between two new ones, because a snapshot pauses the writers. Immutable.
 */
public final class Followers {
  private static final long GAP_SECONDS = 60;
  private static final int FOLLOWERS_MAX = 32;

  /** Of a follower in a cluster without certificates. */
  private static final String UNNAMED = "mirror";

  private Followers() {}

  public static String name(SessionRecord session) {
    return session.getClient().isEmpty() ? UNNAMED : session.getClient();
  }

  private static Follower find(MirrorRecordOrBuilder record, String name) {
    return record.getFollowersList().stream()
        .filter(each -> each.getName().equals(name))
        .findFirst()
        .orElse(Follower.newBuilder().setName(name).setGapSeconds(GAP_SECONDS).build());
  }

  private static Follower find(VolumeMirroring mirrors, SessionRecord session) {
    Follower follower = find(mirrors.record(), name(session));
    // Without certificates, every process is an operator.
    return session.getClient().isEmpty()
        ? follower.toBuilder().clearGapSeconds().build()
        : follower;
  }

  private static MirrorRecord.Builder with(MirrorRecord.Builder record, Follower.Builder follower) {
    Map<String, Follower> all = new TreeMap<>();
    record.getFollowersList().forEach(each -> all.put(each.getName(), each));
    all.put(follower.getName(), follower.build());
    return record.clearFollowers().addAllFollowers(all.values());
  }

  static Reply allow(
      VolumeMirroring mirrors, MirrorRecord.Builder record, ChangeMirror.Allow allow) {
    if (mirrors.isMirror()) {
      return mirrors.refusal("be a source");
    }
    long gap = allow.getGapSeconds();
    if (gap < 0 || gap > Schedules.EVERY_SECONDS_MAX) {
      return Replies.failure(
          ErrorCode.INVALID_ARGUMENT, "the interval is " + gap + "s, expected 0s to 366d");
    }
    with(record, find(record, allow.getFollower()).toBuilder().setGapSeconds(gap));
    return record.getFollowersCount() <= FOLLOWERS_MAX
        ? Replies.OK
        : Replies.failure(
            ErrorCode.QUOTA_EXCEEDED,
            "a volume has at most " + FOLLOWERS_MAX + " mirrors: revoke one first");
  }

  /** What a follower may know. */
  public static SourceReply describe(KvReader state, SessionRecord session, long nowNs) {
    VolumeMirroring mirrors = new VolumeMirroring(state, session.getVolume());
    SourceReply.Builder reply = SourceReply.newBuilder();
    mirrors.pairs().stream()
        .filter(each -> each.getPair().getId() != 0)
        .forEach(each -> reply.addPairs(VolumeMirroring.row(each)));
    return reply
        .setDemoted(isDemoted(mirrors))
        .setGapSeconds(find(mirrors, session).getGapSeconds())
        .setWaitMs(waitMs(mirrors, session, nowNs))
        .build();
  }

  private static boolean isDemoted(VolumeMirroring mirrors) {
    return mirrors.record().getState() == MirrorRecord.State.DEMOTED;
  }

  /** A demoted volume has no writers to pause. A clock that was set back delays nothing. */
  private static long waitMs(VolumeMirroring mirrors, SessionRecord session, long nowNs) {
    Follower follower = find(mirrors, session);
    long ageMs = nowNs / VolumeMirroring.MILLISECOND_NS - follower.getCutMs();
    return isDemoted(mirrors) || follower.getCutMs() == 0 || ageMs < 0
        ? 0
        : Math.max(0, follower.getGapSeconds() * 1000 - ageMs);
  }

  static Reply checkTarget(
      VolumeMirroring mirrors, SessionRecord session, MirrorCut cut, long nowNs) {
    if (mirrors.pair(cut.getPair()).isPresent()) {
      return Replies.failure(ErrorCode.EXISTS, "there is a pair with this id already");
    }
    return waitMs(mirrors, session, nowNs) == 0
        ? Replies.OK
        : Replies.failure(
            ErrorCode.QUOTA_EXCEEDED,
            "the source allows this mirror one snapshot in "
                + Schedules.text(find(mirrors, session).getGapSeconds()));
  }

  /** Of its older snapshots, the follower keeps one: its base, or else the newest. */
  static void onCut(KvTransaction state, SessionRecord session, SnapshotRecord made) {
    long volume = session.getVolume();
    VolumeMirroring mirrors = new VolumeMirroring(state, volume);
    List<SnapshotRecord> owned = owned(mirrors, name(session));
    mirrors
        .pair(made.getMirror().getBase())
        .filter(owned::contains)
        .or(() -> VolumeMirroring.last(owned))
        .ifPresent(kept -> keepOnly(state, volume, kept));
    long nowMs = made.getCreatedNs() / VolumeMirroring.MILLISECOND_NS;
    Pair.Builder pair = Pair.newBuilder().setId(made.getMirror().getPair()).setTakenMs(nowMs);
    pair.setDemoted(isDemoted(mirrors)).setFollower(name(session));
    SnapshotOperations.replace(state, volume, made.toBuilder().setPair(pair).build());
    Follower.Builder follower = find(mirrors, session).toBuilder().setCutMs(nowMs);
    VolumeMirroring.put(state, volume, with(mirrors.record().toBuilder(), follower));
  }

  /** Also those that a restore has made unreadable. Oldest first. */
  private static List<SnapshotRecord> owned(VolumeMirroring mirrors, String follower) {
    return new Catalogue(mirrors.state())
        .snapshots(mirrors.volume()).getSnapshotsList().stream()
            .filter(each -> each.getState() == SnapshotRecord.State.READY)
            .filter(each -> each.getPair().getFollower().equals(follower))
            .toList();
  }

  /** A late report does no harm: only snapshots before the base that it names are deleted. */
  static Reply report(KvTransaction state, SessionRecord session, AskSource ask, long nowNs) {
    long volume = session.getVolume();
    long nowMs = nowNs / VolumeMirroring.MILLISECOND_NS;
    VolumeMirroring mirrors = new VolumeMirroring(state, volume);
    MirrorRecord.Builder record = mirrors.record().toBuilder();
    Follower.Builder follower = find(mirrors, session).toBuilder();
    if (follower.getEverySeconds() == 0) {
      follower.setSinceMs(nowMs);
    }
    follower
        .setEverySeconds(Math.clamp(ask.getEverySeconds(), 1, Schedules.EVERY_SECONDS_MAX))
        .setHeardMs(nowMs)
        .setReport(VolumeMirroring.printable(ask.getReport()));
    mirrors
        .pair(ask.getBase())
        .ifPresent(base -> {
          follower.setCopied(base.getPair());
          adopt(state, session, base);
          if (base.getSnapshot() > record.getBaseSnapshot()) {
            // This volume was promoted, and the way back no longer needs its last pair.
            record.clearBaseSnapshot();
          }
          owned(mirrors, name(session)).stream()
              .filter(each -> each.getSnapshot() < base.getSnapshot())
              .forEach(each -> VolumeMirroring.maybeRetire(state, volume, each));
        });
    VolumeMirroring.put(state, volume, with(record, follower));
    return MirrorSessions.endFormerReaders(state, session, Replies.OK);
  }

  /** A mirror that was revoked or dismissed comes back to the snapshot that it has left here. */
  private static void adopt(KvTransaction state, SessionRecord session, SnapshotRecord base) {
    if (base.getPair().getFollower().isEmpty() && base.getPair().getCommittedMs() == 0) {
      SnapshotRecord.Builder owned = base.toBuilder();
      owned.getPairBuilder().setFollower(name(session));
      SnapshotOperations.replace(state, session.getVolume(), owned.build());
    }
  }

  /** Deletes the follower's other snapshot: a former base, or a target that has never arrived. */
  static void keepOnly(KvTransaction state, long volume, SnapshotRecord kept) {
    String owner = kept.getPair().getFollower();
    owned(new VolumeMirroring(state, volume), owner).stream()
        .filter(each -> !owner.isEmpty() && !each.equals(kept))
        .forEach(each -> VolumeMirroring.maybeRetire(state, volume, each));
  }

  /** Forgets followers. Their snapshots stay as ordinary ones, which the way back may need. */
  static void dismiss(
      KvTransaction state, long volume, MirrorRecord.Builder record, Predicate<String> leaves) {
    List<Follower> staying =
        record.getFollowersList().stream().filter(each -> !leaves.test(each.getName())).toList();
    record.clearFollowers().addAllFollowers(staying);
    VolumeMirroring.changePairs(
        state,
        volume,
        each -> {
          if (leaves.test(each.getPair().getFollower())) {
            each.getPairBuilder().clearFollower();
          }
        });
  }

  static void onRevoked(KvTransaction state, String name) {
    for (VolumeRecord volume : new Catalogue(state).volumes()) {
      MirrorRecord.Builder record =
          new VolumeMirroring(state, volume.getVolume()).record().toBuilder();
      if (record.getFollowersList().stream().anyMatch(each -> each.getName().equals(name))) {
        dismiss(state, volume.getVolume(), record, name::equals);
        VolumeMirroring.put(state, volume.getVolume(), record);
      }
    }
  }
}
