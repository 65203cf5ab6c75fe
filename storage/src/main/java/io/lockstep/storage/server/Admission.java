package io.lockstep.storage.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.RequestOperation;
import io.lockstep.storage.server.replicas.AdoptedConfigs;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.concurrent.TimeUnit;

/**
 * Lets a request about objects begin if its replica is here, its sender may use that, and its epoch
 * is known (I4). Runs on the threads of the transport. Immutable.
 */
final class Admission {
  /**
   * A read that waits longer for its epoch would make this daemon look hung to all mounts (P46).
   */
  private static final long READ_WAIT_NS = TimeUnit.SECONDS.toNanos(1);

  private final DaemonContext context;
  private final AdoptedConfigs configs;
  private final RequestDispatch dispatch;

  Admission(DaemonContext context, AdoptedConfigs configs, RequestDispatch dispatch) {
    this.context = context;
    this.configs = configs;
    this.dispatch = dispatch;
  }

  void serve(Request request, Payload payload, Responder responder) {
    RequestDispatch.Scope scope = dispatch.scope(request);
    Replica replica = scope == null ? null : context.replicas().get(scope.set());
    if (scope == null) {
      context.counters().badRequests.increment();
      payload.release();
      responder.fail(ErrorCode.BAD_REQUEST, "no request of kind " + request.getBodyCase());
      return;
    }
    if (replica == null || replica.isLost()) {
      payload.release();
      responder.fail(
          ErrorCode.NO_REPLICA,
          replica == null ? "no replica of this set is here" : replica.note());
      return;
    }
    if (!mayUse(responder.peer(), request.getBodyCase(), replica)) {
      payload.release();
      responder.fail(
          ErrorCode.ACCESS_DENIED, "the certificate of this client does not allow this here");
      return;
    }
    RequestOperation.Call call = dispatch.begin(request, replica, payload, responder);
    if (!scope.hasEpoch()) {
      dispatch.run(request, call);
      return;
    }
    int order = Long.compareUnsigned(scope.epoch(), replica.view().epoch());
    if (order <= 0) {
      // A request with an older epoch is refused where it would be executed, which may be later.
      dispatch.run(request, call);
      return;
    }
    awaitEpoch(request, call, scope);
  }

  /** Whether {@link #serve} would let this peer write to the set, as far as its rights go. */
  boolean mayWrite(PeerIdentity peer, long set) {
    Replica replica = context.replicas().get(set);
    return replica == null || mayUse(peer, BodyCase.WRITE_OBJECT, replica);
  }

  /** Clients stay in the volumes that their certificates are for. */
  private static boolean mayUse(PeerIdentity peer, BodyCase kind, Replica replica) {
    return peer.role() != Role.CLIENT
        || Grant.allowVolume(peer.holder().grants(), Role.CLIENT, replica.volume, isRead(kind));
  }

  private static boolean isRead(BodyCase kind) {
    return kind == BodyCase.READ_OBJECT
        || kind == BodyCase.SEEK_OBJECT
        || kind == BodyCase.DIFF_OBJECTS
        || kind == BodyCase.DIGEST_OBJECT;
  }

  private void awaitEpoch(
      Request request, RequestOperation.Call call, RequestDispatch.Scope scope) {
    Runnable late =
        () -> {
          context.counters().busy.increment();
          call.payload().release();
          call.responder()
              .fail(ErrorCode.BUSY, "epoch " + scope.epoch() + " is not known here yet");
        };
    long readUntilNs = context.nowNs() + READ_WAIT_NS;
    long deadlineNs =
        isRead(request.getBodyCase()) && call.deadlineNs() - readUntilNs > 0
            ? readUntilNs
            : call.deadlineNs();
    boolean accepted =
        context
            .control()
            .execute(() ->
                configs.await(
                    call.party(),
                    scope.set(),
                    scope.epoch(),
                    deadlineNs,
                    () -> dispatch.run(request, call),
                    late));
    if (!accepted) {
      late.run();
    }
  }
}
