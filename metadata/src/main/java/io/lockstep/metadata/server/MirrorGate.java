package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.VolumeMirroring;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestFilter;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.SessionKind;
import java.util.EnumSet;
import java.util.Set;

/**
 * Keeps each session inside what its kind allows, and each kind with those who may open it (P51).
 * Only a server may write a mirror. A mirror's certificate reads snapshots, and gets no lease.
 * Immutable.
 */
record MirrorGate(RequestHandler next, Sessions sessions) implements RequestFilter {
  /** What a mirror may send to its source, beside queries in snapshots. */
  private static final Set<BodyCase> OF_READERS =
      EnumSet.of(
          BodyCase.ASK_SOURCE,
          BodyCase.LIST_CHANGES,
          BodyCase.LIST_SNAPSHOTS,
          BodyCase.GET_VOLUME,
          BodyCase.GET_SET_CONFIGS,
          BodyCase.GET_QUOTA_ROOM,
          BodyCase.STAT_FILESYSTEM,
          BodyCase.RENEW_SESSION,
          BodyCase.CLOSE_SESSION,
          BodyCase.RENEW_CERTIFICATE,
          BodyCase.DESCRIBE_CLIENT);

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    Reply checked =
        request.hasOpenSession()
            ? checkOpen(request.getOpenSession().getKind(), responder.peer().holder())
            : check(request, responder.peer());
    if (Replies.isOk(checked)) {
      next.onRequest(request, payload, responder);
    } else {
      payload.release();
      responder.reply(checked);
    }
  }

  private static Reply checkOpen(SessionKind kind, Holder holder) {
    if (holder.isMirror()) {
      return kind == SessionKind.MIRROR_READER
          ? Replies.OK
          : denied("this certificate is for a mirror, and mounts nothing");
    }
    return kind == SessionKind.PLAIN_SESSION || holder.may(Role.ADMIN)
        ? Replies.OK
        : denied("only a server, or a client that was added with --mirror, may mirror a volume");
  }

  private Reply check(Request request, PeerIdentity peer) {
    SessionKind kind =
        peer.holder().isMirror() ? SessionKind.MIRROR_READER : sessions.kind(request.getSession());
    if (request.hasAdvanceMirror() && !peer.holder().may(Role.ADMIN)) {
      return denied("only a server may run a mirror");
    }
    if (kind == SessionKind.MIRROR_READER && !isOfReader(request)) {
      return denied("a mirror may only read snapshots, and not ask for " + request.getBodyCase());
    }
    // The command line takes an exclusive lease to mend the replicas of a file.
    boolean mends = request.hasAcquireLease() && peer.role() == Role.ADMIN;
    if (kind == SessionKind.MIRROR_GUEST
        && ClientGate.isChange(request)
        && !request.hasReportMember()
        && !mends) {
      return VolumeMirroring.NOT_PROMOTED;
    }
    return Replies.OK;
  }

  /** Every mount reports to a new lockd. A mirror has nothing to report. */
  private static boolean isOfReader(Request request) {
    BodyCase kind = request.getBodyCase();
    return OF_READERS.contains(kind)
        || (request.getSnapshot() != 0 && MasterRequests.QUERIES.contains(kind))
        || (request.hasReclaimLeases() && request.getReclaimLeases().getLeasesCount() == 0)
        || (request.hasReclaimLocks() && request.getReclaimLocks().getLocksCount() == 0);
  }

  private static Reply denied(String message) {
    return Replies.failure(ErrorCode.ACCESS_DENIED, message);
  }
}
