package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.NamedObjects;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestFilter;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * Keeps each client inside what its certificate allows. A client may name only its own sessions. If
 * its certificate is for some volumes, it may name only inodes, leases, locks and replica sets of
 * the volume of its session, and it changes nothing that it may only read.
 *
 * <p>Requests of others pass, also those of mounts in a cluster without certificates. Immutable.
 *
 * @param noSession answers a request whose session is not open here
 */
record ClientGate(
    RequestHandler next,
    Sessions sessions,
    ObjectVolumes volumes,
    QueryThreads threads,
    BiConsumer<Request, Responder> noSession)
    implements RequestFilter {

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    PeerIdentity peer = responder.peer();
    BodyCase kind = request.getBodyCase();
    boolean free =
        peer.role() != Role.CLIENT
            || peer.holder().name().isEmpty()
            || kind == BodyCase.OPEN_SESSION
            || kind == BodyCase.RENEW_CERTIFICATE
            || kind == BodyCase.SURVEY_SPACE // which checks the certificate itself
            || kind == BodyCase.DESCRIBE_CLIENT;
    if (free) {
      next.onRequest(withoutForeignSession(request, peer), payload, responder);
      return;
    }
    String owner = sessions.client(request.getSession());
    if (kind == BodyCase.GET_VOLUME) {
      next.onRequest(withoutForeignSession(request, peer), payload, ownVolumes(responder));
    } else if (kind == BodyCase.LIST_SNAPSHOTS && request.getSession() == 0) {
      // A command asks this, not a mount.
      payload.release();
      responder.fail(ErrorCode.NOT_PERMITTED, Holder.ONLY_MOUNTS);
    } else if (owner == null) {
      payload.release();
      noSession.accept(request, responder);
    } else if (!owner.equals(peer.holder().name())) {
      refuse(payload, responder, "session " + request.getSession() + " is of another client");
    } else if (Grant.allowVolume(peer.holder().grants(), Role.CLIENT, "", false)) {
      next.onRequest(request, payload, responder);
    } else {
      confine(request, payload, responder);
    }
  }

  /**
   * For a request that needs no session: lockd sends a session's recalls over the last connection
   * that has named it, also if the session is opened only later.
   */
  private Request withoutForeignSession(Request request, PeerIdentity peer) {
    boolean confined =
        peer.role() == Role.GUEST
            || (peer.role() == Role.CLIENT && !peer.holder().name().isEmpty());
    if (!confined || request.getSession() == 0) {
      return request;
    }
    String owner = sessions.client(request.getSession());
    String volume = Long.toUnsignedString(sessions.volume(request.getSession()));
    boolean own =
        peer.holder().name().equals(owner)
            && Grant.allowVolume(peer.holder().grants(), Role.CLIENT, volume, true);
    return own ? request : request.toBuilder().clearSession().build();
  }

  private void confine(Request request, Payload payload, Responder responder) {
    long volume = sessions.volume(request.getSession());
    List<Grant> grants = responder.peer().holder().grants();
    NamedObjects named = request.getStaleOk() ? null : NamedObjects.of(request);
    if (volume != 0
        && !Grant.allowVolume(grants, Role.CLIENT, Long.toUnsignedString(volume), true)) {
      // The mounts of a provisioner share its name.
      refuse(payload, responder, "session " + request.getSession() + " is of another volume");
    } else if (named == null) {
      refuse(payload, responder, "a client may not ask for " + request.getBodyCase());
    } else if (isChange(request)
        && !Grant.allowVolume(grants, Role.CLIENT, Long.toUnsignedString(volume), false)) {
      payload.release();
      responder.fail(ErrorCode.READ_ONLY, "this client may only read");
    } else if (volumes.isKnownInside(named, volume)) {
      next.onRequest(request, payload, responder);
    } else {
      payload.release(); // No request of a client to a master has one.
      threads.execute(
          request.getSession(),
          () -> {
            if (volumes.isInside(named, volume)) {
              next.onRequest(request, Payload.EMPTY, responder);
            } else {
              String other = "this client may not use objects of other volumes";
              refuse(Payload.EMPTY, responder, other);
            }
          },
          code -> responder.fail(code, "the master cannot answer this now"));
    }
  }

  /** Lets out only what is about a volume that the client may mount. It asks before it does. */
  private static Responder ownVolumes(Responder responder) {
    return responder.through((reply, payload) -> {
      String volume = Long.toUnsignedString(reply.getVolume().getVolume().getVolume());
      if (Replies.isOk(reply)
          && !Grant.allowVolume(responder.peer().holder().grants(), Role.CLIENT, volume, true)) {
        refuse(payload, responder, "this client may not mount that volume");
      } else {
        responder.reply(reply, payload);
      }
    });
  }

  static boolean isChange(Request request) {
    return MasterRequests.MUTATIONS.contains(request.getBodyCase())
        || request.hasReportMember()
        || request.getAcquireLease().getMode() == LeaseMode.EXCLUSIVE
        || request.getFileLeaseMode() == LeaseMode.EXCLUSIVE
        || request.getReclaimLeases().getLeasesList().stream()
            .anyMatch(lease -> lease.getMode() == LeaseMode.EXCLUSIVE);
  }

  private static void refuse(Payload payload, Responder responder, String message) {
    payload.release();
    responder.fail(ErrorCode.ACCESS_DENIED, message);
  }
}
