package io.lockstep.replication.members;

import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Payload;
import io.lockstep.wire.WriteBundle;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Sends the requests of transactions to members, and the bytes of many small files in one {@link
 * WriteBundle}. Such a write waits for the tasks that are in the agent's inbox already, and never
 * for a timer. No request overtakes an earlier one in the same lane.
 *
 * <p>Confined to the replication agent.
 */
final class WriteBundler {
  /** A larger write costs more for its bytes than for its message. */
  private static final int SMALL_BYTES = 64 << 10;

  private static final int BUNDLE_BYTES = 256 << 10;

  /** A lane to a member, as one configuration of its set shows it. */
  private record Target(long set, long epoch, int member, int lane) {}

  private record Call(
      Request request, Payload payload, BooleanSupplier suspended, Consumer<Reply> onReply) {}

  private static final class Bundle {
    final Members.Route route;
    final List<Call> calls = new ArrayList<>();
    int sizeBytes;

    Bundle(Members.Route route) {
      this.route = route;
    }
  }

  private final MountSession session;
  private final Members members;
  private final Relays relays;
  private final Map<Target, Bundle> gathered = new LinkedHashMap<>();

  WriteBundler(MountSession session, Members members, Relays relays) {
    this.session = session;
    this.relays = relays;
    this.members = members;
  }

  /**
   * Calls a member. {@code onReply} runs on the agent, after this has returned.
   *
   * @param payload the caller keeps its own reference
   * @param suspended whether the request's lease is suspended (P33). Any thread may ask it.
   * @return the way that the call takes
   */
  Members.Route call(
      SetView view,
      int member,
      Request request,
      Payload payload,
      BooleanSupplier suspended,
      Consumer<Reply> onReply) {
    Members.Route route = members.route(view, member, request, payload.sizeBytes());
    Call call = new Call(request, payload.retain(), suspended, route.onEnded().andThen(onReply));
    if (!mayShare(call)) {
      sendGathered();
      sendAlone(route, call);
      return route;
    }
    if (gathered.isEmpty()) {
      session.run(this::sendGathered);
    }
    Target target = new Target(view.config().set(), view.config().epoch(), member, route.lane());
    Bundle bundle = gathered.computeIfAbsent(target, _ -> new Bundle(route));
    bundle.calls.add(call);
    bundle.sizeBytes += payload.sizeBytes();
    if (bundle.calls.size() == WriteBundle.WRITES_MAX || bundle.sizeBytes >= BUNDLE_BYTES) {
      send(gathered.remove(target));
    }
    return route;
  }

  /** The same for a write whose bytes the member may have already (P44). */
  Members.Route callStaged(
      SetView view,
      int member,
      Request request,
      Staging staging,
      BooleanSupplier suspended,
      Consumer<Reply> onReply) {
    if (!relays.tryUse(staging, member)) {
      return call(view, member, request, staging.payload, suspended, onReply);
    }
    Members.Route route = members.route(view, member, request, 0);
    Call call =
        new Call(request, staging.payload.retain(), suspended, route.onEnded().andThen(onReply));
    BooleanSupplier mayRepeat = mayRepeat(call);
    sendGathered();
    members.callStaged(
        route,
        staging.wrap(request),
        mayRepeat,
        () -> {
          relays.onHungUp(staging, member);
          send(route, call, mayRepeat);
        },
        reply -> {
          call.payload.release();
          session.run(() -> {
            relays.onUsed(staging, member);
            call.onReply.accept(reply);
          });
        });
    return route;
  }

  /**
   * A small write at the start of a file, which is usually all of it. Not one that is synced: the
   * others would wait for it.
   */
  private static boolean mayShare(Call call) {
    return call.request.hasWriteObject()
        && call.request.getWriteObject().getOffset() == 0
        && call.request.getWriteObject().getDurability() == Durability.RECEIVED
        && call.payload.sizeBytes() <= SMALL_BYTES;
  }

  private void sendGathered() {
    List<Bundle> all = List.copyOf(gathered.values());
    gathered.clear();
    all.forEach(this::send);
  }

  private void send(Bundle bundle) {
    if (bundle.calls.size() == 1) {
      sendAlone(bundle.route, bundle.calls.getFirst());
      return;
    }
    session.counters().add(Counters.Phase.BUNDLES);
    session.counters().add(Counters.Phase.BUNDLED_WRITES, bundle.calls.size());
    List<WriteBundle.Part> parts =
        bundle.calls.stream()
            .map(call -> new WriteBundle.Part(call.request.getWriteObject(), call.payload))
            .toList();
    Call whole =
        new Call(
            WriteBundle.request(parts),
            WriteBundle.payload(parts),
            () -> bundle.calls.stream().anyMatch(call -> call.suspended.getAsBoolean()),
            reply -> onAnswered(bundle, reply));
    sendAlone(bundle.route, whole);
  }

  private void onAnswered(Bundle bundle, Reply reply) {
    for (int i = 0; i < bundle.calls.size(); i++) {
      Call call = bundle.calls.get(i);
      call.payload.release();
      call.onReply.accept(WriteBundle.replyTo(i, reply));
    }
  }

  private void sendAlone(Members.Route route, Call call) {
    send(route, call, mayRepeat(call));
  }

  private BooleanSupplier mayRepeat(Call call) {
    // A later renewal proves nothing: the lease of this write may have ended before it (P13).
    long leasedUntilNs = session.nowNs() + session.leaseLeftNs();
    return () -> session.nowNs() - leasedUntilNs < 0 && !call.suspended.getAsBoolean();
  }

  /** By any thread. */
  private void send(Members.Route route, Call call, BooleanSupplier mayRepeat) {
    members.call(
        route,
        call.request,
        call.payload,
        mayRepeat,
        (reply, payload) -> {
          payload.release();
          session.run(() -> call.onReply.accept(reply));
        });
    call.payload.release();
  }
}
