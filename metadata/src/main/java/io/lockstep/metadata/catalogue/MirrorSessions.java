package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Decides which sessions a mirror and its source admit, and ends those of a mirror's service (P51).
 * Immutable.
 */
final class MirrorSessions {
  private MirrorSessions() {}

  /** Whether it belongs to the service of a mirror. Such a session holds up no operator. */
  static boolean isOfService(SessionRecord session) {
    return isService(session.getKind());
  }

  private static boolean isService(SessionKind kind) {
    return kind == SessionKind.MIRROR_WRITER || kind == SessionKind.MIRROR_READER;
  }

  static boolean mayChange(SessionRecord session) {
    return session.getKind() == SessionKind.PLAIN_SESSION
        || session.getKind() == SessionKind.MIRROR_WRITER;
  }

  /** The kind that the session gets. */
  static SessionKind kind(VolumeMirroring mirrors, OpenSession open) {
    if (isService(open.getKind())) {
      return open.getKind();
    }
    return mirrors.record().getState() == MirrorRecord.State.WRITABLE
        ? SessionKind.PLAIN_SESSION
        : SessionKind.MIRROR_GUEST;
  }

  static Reply checkMount(VolumeMirroring mirrors, OpenSession open) {
    MirrorRecord record = mirrors.record();
    MirrorRecord.State state = record.getState();
    String volume = "volume '" + open.getVolume() + "' ";
    if (isService(open.getKind()) && open.getFormerSession() != 0) {
      // Another service may have come and gone, so this one has to read the position again.
      return Replies.failure(ErrorCode.STALE_HANDLE, "the session of this service has ended");
    }
    if (open.getFormerSession() != 0 && open.getFormerSession() < record.getSessionMin()) {
      return Replies.failure(
          ErrorCode.STALE_HANDLE,
          volume
              + "was closed for mirroring while this mount was cut off: unmount and mount again");
    }
    if (open.getKind() == SessionKind.MIRROR_WRITER) {
      return state == MirrorRecord.State.FOLLOWING
          ? Replies.OK
          : Replies.failure(ErrorCode.READ_ONLY, volume + "follows no source now");
    }
    if (open.getKind() == SessionKind.MIRROR_READER) {
      return mirrors.isMirror() ? mirrors.refusal("be a source") : Replies.OK;
    }
    if (state != MirrorRecord.State.WRITABLE && !open.getReadOnly()) {
      return mirrors.refusal("be written");
    }
    return record.hasSwitching() ? mirrors.busy() : Replies.OK;
  }

  /** Refuses a second writer. The repeat of an open does not come here. */
  static Reply checkAlone(Catalogue catalogue, OpenSession open, long volume) {
    return open.getKind() != SessionKind.MIRROR_WRITER
        ? Replies.OK
        : writer(catalogue.sessions(), volume)
            .map(other ->
                Replies.failure(
                    ErrorCode.RESOURCE_BUSY,
                    "the service on %s runs mirror '%s'"
                        .formatted(other.getHost(), open.getVolume())))
            .orElse(Replies.OK);
  }

  static Optional<SessionRecord> writer(List<SessionRecord> sessions, long volume) {
    return sessions.stream()
        .filter(each -> each.getVolume() == volume && each.getKind() == SessionKind.MIRROR_WRITER)
        .findFirst();
  }

  /** OK unless a user has the volume mounted. */
  static Reply checkUnmounted(Catalogue catalogue, VolumeRecord volume) {
    for (SessionRecord session : catalogue.sessions()) {
      if (session.getVolume() == volume.getVolume() && !isOfService(session)) {
        return Replies.failure(
            ErrorCode.RESOURCE_BUSY,
            String.format(
                "volume '%s' is mounted on %s at %s: unmount it everywhere first",
                volume.getName(), session.getHost(), session.getMountPoint()));
      }
    }
    return Replies.OK;
  }

  /**
   * Called when a reader changes something, so that a replaced service cannot delete its
   * successor's pairs. A command that only looks disturbs no service.
   */
  static Reply endFormerReaders(KvTransaction state, SessionRecord reader, Reply reply) {
    return end(
        state,
        each ->
            each.getKind() == SessionKind.MIRROR_READER
                && each.getVolume() == reader.getVolume()
                && each.getClient().equals(reader.getClient())
                && each.getSession() < reader.getSession(),
        reply);
  }

  /** Ends the sessions of all services on a volume. Returns the reply with their ids. */
  static Reply endServices(KvTransaction state, long volume, Reply reply) {
    return end(state, each -> each.getVolume() == volume && isOfService(each), reply);
  }

  private static Reply end(KvTransaction state, Predicate<SessionRecord> ends, Reply reply) {
    Reply.Builder told = reply.toBuilder();
    for (SessionRecord session : new Catalogue(state).sessions()) {
      if (ends.test(session)) {
        SessionRows.endSession(state, session.getSession());
        told.addEndedSessions(session.getSession());
      }
    }
    return told.build();
  }
}
