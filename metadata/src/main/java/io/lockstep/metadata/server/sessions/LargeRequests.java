package io.lockstep.metadata.server.sessions;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.RequestFilter;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Request;
import java.util.stream.Collectors;

/**
 * Limits the bytes of the clients' requests that a master has not answered yet, wherever they wait.
 * A request beyond the share of its sender gets BUSY, and the mount sends it again.
 *
 * <p>Small requests pass uncounted, so the renewals and releases for which others wait always get
 * through. The network limits their number, and each queue of the master has room for that many.
 *
 * <p>Guarded by its own lock.
 */
public final class LargeRequests implements RequestFilter {
  static final int SMALL_BYTES_MAX = 2 << 10;

  private final RequestHandler next;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final PartyShares bytes;

  public LargeRequests(RequestHandler next, long capacityBytes) {
    this.next = next;
    this.bytes = new PartyShares(capacityBytes);
  }

  @Override
  public RequestHandler next() {
    return next;
  }

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    if (responder.peer().role() != Role.CLIENT || request.getSerializedSize() <= SMALL_BYTES_MAX) {
      next.onRequest(request, payload, responder);
      return;
    }
    Party party = party(request, responder.peer());
    int sizeBytes = request.getSerializedSize();
    if (!tryTake(party, sizeBytes)) {
      payload.release();
      responder.fail(ErrorCode.BUSY, "too many large requests of this client are waiting");
      return;
    }
    next.onRequest(
        request,
        payload,
        responder.through((reply, body) -> {
          giveBack(party, sizeBytes);
          responder.reply(reply, body);
        }));
  }

  /**
   * Nobody has checked the session yet, so the certificate stands for the volume. What a session
   * reports to a new leader has a share of its own, and does not wait for its changes.
   */
  private static Party party(Request request, PeerIdentity peer) {
    String volumes =
        peer.holder().grants().stream().map(Grant::volume).collect(Collectors.joining());
    boolean reports =
        request.hasRenewSession() || request.hasReclaimLeases() || request.hasReclaimLocks();
    long session = reports ? -request.getSession() : request.getSession();
    return new Party(peer.holder().name(), volumes.hashCode(), session);
  }

  boolean tryTake(Party party, int sizeBytes) {
    synchronized (lock) {
      return bytes.tryTake(party, sizeBytes);
    }
  }

  void giveBack(Party party, int sizeBytes) {
    synchronized (lock) {
      bytes.giveBack(party, sizeBytes);
    }
  }
}
