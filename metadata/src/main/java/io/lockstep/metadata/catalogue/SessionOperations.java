package io.lockstep.metadata.catalogue;

import static io.lockstep.metadata.catalogue.SessionRows.endSession;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.EndSession;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.RevokeIdentityReply;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.VolumeRecord;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Opens and ends sessions in the log. Immutable. */
final class SessionOperations {
  private final IdentityOperations identities;

  SessionOperations(IdentityOperations identities) {
    this.identities = identities;
  }

  Reply open(KvTransaction state, OpenSession open, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(open.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + open.getVolume() + "'");
    }
    Reply checked = identities.checkMount(state, open, volume.getVolume());
    if (Replies.isOk(checked)) {
      checked = RevertOperations.checkMount(catalogue.snapshots(volume.getVolume()), open);
    }
    if (Replies.isOk(checked)) {
      checked = Levels.admit(catalogue, open.getVersion());
    }
    if (Replies.isOk(checked)) {
      checked = VolumeAcls.checkMount(volume, open);
    }
    if (Replies.isOk(checked)) {
      checked = BackupOperations.checkMount(volume, open);
    }
    VolumeMirroring mirrors = new VolumeMirroring(state, volume.getVolume());
    if (Replies.isOk(checked)) {
      checked = MirrorSessions.checkMount(mirrors, open);
    }
    if (!Replies.isOk(checked)) {
      return checked;
    }
    List<SessionRecord> own = ofSameClient(catalogue, open, volume.getVolume());
    SessionRecord session = openedBefore(own, open);
    if (session == null) {
      SessionRecord former = ofSameMount(own, open, volume.getVolume());
      if (former != null && former.getPredecessors() > open.getPredecessors()) {
        return Replies.failure(ErrorCode.SESSION_ENDED, "a later process serves this mount");
      }
      checked = ExclusiveMounts.check(catalogue, open, volume.getVolume(), former);
      if (Replies.isOk(checked)) {
        checked = MirrorSessions.checkAlone(catalogue, open, volume.getVolume());
      }
      if (!Replies.isOk(checked)) {
        return checked;
      }
      session =
          SessionRecord.newBuilder()
              .setSession(Catalogue.nextId(state))
              .setVolume(volume.getVolume())
              .setHost(open.getHost())
              .setPid(open.getPid())
              .setMountPoint(open.getMountPoint())
              .setReadOnly(open.getReadOnly())
              .setVersion(open.getVersion())
              .setOpenedNs(nowNs)
              .setClient(open.getClient())
              .setAttempt(open.getAttempt())
              .setMount(open.getMount())
              .setPredecessors(open.getPredecessors())
              .setExclusive(ExclusiveMounts.isAsked(catalogue, open))
              .setKind(MirrorSessions.kind(mirrors, open))
              .setSnapshot(open.getSnapshot())
              .build();
      if (open.getMount() != 0) {
        session = replace(state, former, session);
      }
      session = CourtesyStates.onOpened(state, open, session);
      Catalogue.put(state, session);
    }
    return reply(state, volume, session);
  }

  private static Reply reply(KvReader state, VolumeRecord volume, SessionRecord session) {
    return Reply.newBuilder()
        .setSession(
            SessionReply.newBuilder()
                .setSession(session.getSession())
                .setVolume(volume.getVolume())
                .setRoot(volume.getRoot())
                .setAcls(volume.getOptions().getAcl())
                .setReplaced(session.getReplaced())
                .setInherited(session.getInherited())
                .setOrigin(session.getOrigin())
                .setLastSequence(session.getLastSequence())
                .setKind(session.getKind())
                .setMirror(new VolumeMirroring(state, volume.getVolume()).isMirror())
                .addAllSets(new Catalogue(state).configs(volume)))
        .build();
  }

  /** The mounts of a provisioner share its name, and must not find each other's sessions. */
  private static List<SessionRecord> ofSameClient(
      Catalogue catalogue, OpenSession open, long volume) {
    boolean anyVolume = catalogue.level() < FeatureLevel.SIXTH;
    return catalogue.sessions().stream()
        .filter(known -> known.getClient().equals(open.getClient()))
        .filter(known -> anyVolume || known.getVolume() == volume)
        .toList();
  }

  /**
   * The session that an earlier try of this request has opened, or null. A second one would belong
   * to nobody, and a new lockd would wait for its report.
   */
  private static @Nullable SessionRecord openedBefore(List<SessionRecord> own, OpenSession open) {
    return own.stream()
        .filter(known ->
            (open.getAttempt() != 0 && known.getAttempt() == open.getAttempt())
                || (CourtesyStates.hasReclaimRight(known, open)
                    && known.getSession() > open.getFormerSession()))
        .findFirst()
        .orElse(null);
  }

  /** The open session of the mount that asks, or null. No client finds that of another one. */
  private static @Nullable SessionRecord ofSameMount(
      List<SessionRecord> own, OpenSession open, long volume) {
    return own.stream()
        .filter(known -> open.getMount() != 0 && known.getMount() == open.getMount())
        .filter(known -> known.getVolume() == volume)
        .findFirst()
        .orElse(null);
  }

  /** Ends the former session of a mount, if there is one. The next one gets its answers (P17). */
  private SessionRecord replace(
      KvTransaction state, @Nullable SessionRecord former, SessionRecord next) {
    if (former == null) {
      return next.toBuilder().setOrigin(next.getSession()).build();
    }
    long lastSequence = Answers.copy(state, former.getSession(), next.getSession());
    endSession(state, former.getSession());
    return next.toBuilder()
        .setReplaced(former.getSession())
        .setOrigin(former.getOrigin())
        .setLastSequence(lastSequence)
        .build();
  }

  Reply end(KvTransaction state, EndSession end, long nowNs) {
    EventOperations.onSessionEnd(state, end, nowNs);
    SessionRecord session = new Catalogue(state).session(end.getSession());
    if (session != null && session.getReclaimRight() != 0 && end.getLeavesCourtesyState()) {
      CourtesyStates.leave(state, session, nowNs);
    } else if (session != null) {
      endSession(state, session.getSession());
    }
    return Replies.OK;
  }

  /** Ends the sessions of the name in the same step, so that none outlives a change of leader. */
  Reply revoke(KvTransaction state, RevokeIdentity revoke, long nowNs) {
    Reply reply = identities.revoke(state, revoke, nowNs);
    if (!Replies.isOk(reply) || revoke.getBelowGeneration() > 0) {
      return reply;
    }
    CourtesyStates.deleteIf(
        state, courtesyState -> courtesyState.getClient().equals(revoke.getName()));
    Followers.onRevoked(state, revoke.getName());
    RevokeIdentityReply.Builder ended = RevokeIdentityReply.newBuilder();
    for (SessionRecord session : new Catalogue(state).sessions()) {
      if (session.getClient().equals(revoke.getName())) {
        endSession(state, session.getSession());
        ended.addSessions(session.getSession());
      }
    }
    return Reply.newBuilder().setRevokeIdentity(ended).build();
  }
}
