package io.lockstep.replication.members;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Times;
import io.lockstep.wire.Lanes;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Knows the members of replica sets, sends requests to them, and counts the outstanding reads of
 * each. Any thread may call it. Guarded by its concurrent maps.
 */
public final class Members {
  /** A read over the network costs about as much as waiting for so many reads on this machine. */
  private static final int FAR = 4;

  /** More reads than are ever outstanding, so an avoided member is asked last. */
  private static final int AVOIDED = 1 << 20;

  /**
   * A read of this size is taken for a part of a stream. The kernel reads this much ahead, or more.
   */
  private static final int STREAM_BYTES_MIN = 128 << 10;

  /** A stream stays on one member for so many bytes. */
  private static final long STRIPE_BYTES = 64 << 20;

  /** A change without an answer cannot be sent again at its epoch, so its request stays open. */
  private static final long PATIENCE_NS = TimeUnit.DAYS.toNanos(7);

  private final PeerDirectory peers;
  private final ConfigCache configs;
  private final Times times;

  /** Outstanding reads by address. */
  private final Map<String, ReadLoad> reads = new ConcurrentHashMap<>();

  private final Map<Long, List<Integer>> avoidedBySet = new ConcurrentHashMap<>();

  private final LoneReader lone = new LoneReader();
  private volatile boolean hasLent;

  public Members(PeerDirectory peers, ConfigCache configs, Times times) {
    this.peers = peers;
    this.configs = configs;
    this.times = times;
  }

  public ConfigCache configs() {
    return configs;
  }

  /**
   * Calls a member. {@code onReply} runs on a thread of the transport. If the connection breaks,
   * the call is repeated once, at once.
   *
   * @param payload the caller keeps its own reference
   */
  void call(Route route, Request request, Payload payload, BiConsumer<Reply, Payload> onReply) {
    long queueNs = readsAt(route.view, route.member).transfers().outstanding() * Transfers.TURN_NS;
    long timeoutNs = times.memberCallNs() + Math.min(queueNs, times.operationNs());
    call(
        peer(route),
        request,
        payload,
        timeoutNs,
        () -> true,
        counting(route.view, route.member, request.getReadObject().getLength(), onReply));
  }

  /**
   * The same for a transaction, which waits for a late answer as long as it may last itself. The
   * call is repeated only if {@code mayRepeat} says so, on a thread of the transport.
   */
  void call(
      Route route,
      Request request,
      Payload payload,
      BooleanSupplier mayRepeat,
      BiConsumer<Reply, Payload> onReply) {
    call(
        peer(route),
        request,
        payload,
        configs.isHard() ? PATIENCE_NS : times.operationNs(),
        mayRepeat,
        counting(route.view, route.member, payload.sizeBytes(), onReply));
  }

  /**
   * Sends a write whose bytes the member has already. If the connection breaks, as it does when the
   * member lacks them, {@code withPayload} runs at once, and so before the repeats of later calls.
   */
  void callStaged(
      Route route,
      Request request,
      BooleanSupplier mayRepeat,
      Runnable withPayload,
      Consumer<Reply> onReply) {
    call(
        route,
        request,
        Payload.EMPTY,
        () -> false,
        (reply, none) -> {
          none.release();
          if (Replies.code(reply) == ErrorCode.DISCONNECTED && mayRepeat.getAsBoolean()) {
            withPayload.run();
          } else {
            onReply.accept(reply);
          }
        });
  }

  /**
   * Sends bytes to the first member of their chain, once. They change nothing, and need no order.
   */
  void stage(SetView view, int member, Request request, Payload payload, Consumer<Reply> onReply) {
    Route route = route(view, member, request, payload.sizeBytes());
    BiConsumer<Reply, Payload> onEnded =
        (reply, none) -> {
          none.release();
          route.onEnded.andThen(onReply).accept(reply);
        };
    call(
        peer(route),
        request,
        payload,
        times.operationNs(),
        () -> false,
        counting(view, member, payload.sizeBytes(), onEnded));
  }

  /** The way of one call. {@code onEnded} must get the reply to its last try. */
  record Route(SetView view, int member, int lane, Consumer<Reply> onEnded) {}

  /** Chooses the lane of a call that carries so many bytes, in either direction. */
  Route route(SetView view, int member, Request request, int bytes) {
    LaneTable lanes = readsAt(view, member).lanes();
    LaneTable.Ticket ticket =
        lanes.enter(
            changedInode(request),
            bytes >= Transfers.BYTES_MIN && (!isNear(view, member) || isBusy(view, member)),
            lane -> {
              Peer peer = peer(view, member);
              return peer != null && peer.lane(lane).tryOpen();
            });
    return new Route(
        view, member, ticket.lane(), reply -> lanes.onEnded(ticket, Replies.code(reply)));
  }

  /** Reads, syncs and post-ops rely only on changes that have been answered. */
  private static long changedInode(Request request) {
    return switch (request.getBodyCase()) {
      case PRE_OP -> request.getPreOp().getContext().getInode();
      case WRITE_OBJECT -> request.getWriteObject().getContext().getInode();
      case TRUNCATE_OBJECT -> request.getTruncateObject().getContext().getInode();
      case ALLOCATE_OBJECT -> request.getAllocateObject().getContext().getInode();
      default -> LaneTable.UNORDERED;
    };
  }

  /** Counts a large call to another machine as a transfer, until the result gets its reply. */
  private BiConsumer<Reply, Payload> counting(
      SetView view, int member, int bytes, BiConsumer<Reply, Payload> onReply) {
    if (bytes < Transfers.BYTES_MIN || isNear(view, member)) {
      return onReply;
    }
    Transfers transfers = readsAt(view, member).transfers();
    long sentNs = configs.nowNs();
    transfers.onSent();
    return (reply, payload) -> {
      transfers.onEnded(Replies.isOk(reply), sentNs, configs.nowNs());
      onReply.accept(reply, payload);
    };
  }

  /** From now on, reads go to these members of the set only if no other one answers. */
  public void avoid(long set, List<Integer> members) {
    avoidedBySet.compute(set, (_, _) -> members.isEmpty() ? null : members);
  }

  private boolean isAvoided(SetView view, int member) {
    return !avoidedBySet.isEmpty()
        && avoidedBySet.getOrDefault(view.config().set(), List.of()).contains(member);
  }

  /** See {@link Transfers#sinceProgressNs}. */
  OptionalLong sinceProgressNs(SetView view, int member, long sentNs) {
    return readsAt(view, member).transfers().sinceProgressNs(sentNs, configs.nowNs());
  }

  /** See {@link Peer#sinceBusyNs}. */
  long sinceBusyNs(Route route) {
    Peer peer = peer(route);
    return peer == null ? Long.MAX_VALUE : peer.sinceBusyNs();
  }

  /** Whether the member says that calls of this mount wait for others, and that it moves (P46). */
  boolean isBusy(SetView view, int member) {
    Peer peer = peer(view, member);
    for (int lane = 0;
        peer != null && lane <= readsAt(view, member).lanes().highestUsed();
        lane++) {
      if (peer.lane(lane).sinceBusyNs() < Transfers.TURN_NS) {
        return true;
      }
    }
    return peer != null && hasLent && peer.lane(Lanes.LENT).sinceBusyNs() < Transfers.TURN_NS;
  }

  /**
   * Whether a read that was sent at this time probably only waits for the link, or for other
   * clients.
   */
  public boolean isQueued(SetView view, int member, long sentNs) {
    return readsAt(view, member).transfers().isQueued(sentNs, configs.nowNs())
        || isBusy(view, member);
  }

  private static void call(
      @Nullable Peer peer,
      Request request,
      Payload payload,
      long timeoutNs,
      BooleanSupplier mayRepeat,
      BiConsumer<Reply, Payload> onReply) {
    if (peer == null) {
      onReply.accept(
          Replies.failure(ErrorCode.DISCONNECTED, "the member has no address"), Payload.EMPTY);
      return;
    }
    // One reference for the second try: the caller may have released its own by then.
    Payload again = payload.retain();
    peer.call(
        request,
        payload.retain(),
        timeoutNs,
        (reply, replyPayload) -> {
          if (Replies.code(reply) == ErrorCode.DISCONNECTED && mayRepeat.getAsBoolean()) {
            replyPayload.release();
            peer.call(request, again, timeoutNs, onReply::accept);
          } else {
            again.release();
            onReply.accept(reply, replyPayload);
          }
        });
  }

  /**
   * As {@link #leastLoaded}, but neighbouring large reads go to the same member. Its disk reads
   * ahead, which would be wasted if another member got the next read.
   */
  public @Nullable Member choose(SetView view, Collection<Integer> except, ReadObject read) {
    Member best = leastLoaded(view, except);
    if (best == null || !except.isEmpty() || read.getLength() < STREAM_BYTES_MIN) {
      return best;
    }
    List<Member> inStep =
        view.config().members().stream()
            .filter(member -> member.mode() == MemberMode.RW)
            .filter(member -> member.id() == best.id() || !isAvoided(view, member.id()))
            .toList();
    List<Member> near = inStep.stream().filter(member -> isNear(view, member.id())).toList();
    List<Member> candidates = near.isEmpty() ? inStep : near;
    long stripe = read.getContext().getInode() + read.getOffset() / STRIPE_BYTES;
    Member usual = candidates.get(Math.floorMod(stripe, candidates.size()));
    return readsAt(view, usual.id()).keepsUp(configs.nowNs()) ? usual : best;
  }

  /**
   * The RW member with the fewest outstanding reads, if possible on this machine (I4). Null if
   * there is none, or the set is closed.
   *
   * @param except ids of members that are not wanted
   */
  public @Nullable Member leastLoaded(SetView view, Collection<Integer> except) {
    Member best = null;
    int bestLoad = Integer.MAX_VALUE;
    if (view.config().open()) {
      for (Member member : view.config().members()) {
        int load = load(view, member.id());
        if (member.mode() == MemberMode.RW && load < bestLoad && !except.contains(member.id())) {
          best = member;
          bestLoad = load;
        }
      }
    }
    return best;
  }

  /** Null if the member or its address is unknown. */
  private @Nullable Peer peer(SetView view, int id) {
    Member member = view.config().member(id);
    String address = view.address(id);
    return member == null || address.isEmpty() ? null : peers.daemon(address, member.daemon());
  }

  private @Nullable Peer peer(Route route) {
    Peer peer = peer(route.view, route.member);
    return peer == null ? null : peer.lane(route.lane);
  }

  private int load(SetView view, int member) {
    return readsAt(view, member).outstanding()
        + (isNear(view, member) ? 0 : FAR)
        + (isAvoided(view, member) ? AVOIDED : 0);
  }

  private ReadLoad readsAt(SetView view, int member) {
    return ReadLoad.at(reads, view.address(member), configs.nowNs());
  }

  private boolean isNear(SetView view, int member) {
    Peer peer = peer(view, member);
    return peer != null && peer.isNear();
  }

  /** Whether the member is known to run on another machine. That needs a connection. */
  boolean isFar(SetView view, int member) {
    Peer peer = peer(view, member);
    return peer != null && peer.tryOpen() && !peer.isNear();
  }

  /** As {@link #call}, for a read: it counts as outstanding until the reply. */
  public void read(SetView view, int member, Request request, BiConsumer<Reply, Payload> onReply) {
    int bytes = request.getReadObject().getLength();
    for (ReadObject part : request.getReadObjects().getReadsList()) {
      bytes += part.getLength();
    }
    read(route(view, member, request, bytes), request, onReply);
  }

  /**
   * As {@link #read}, for a caller that waits for {@code answered} next. A lone reader of small
   * pieces receives its answer itself (P49), so this may block for up to {@code timeoutNs}.
   *
   * @param wantedBytes what the program has asked for. That chooses the lane, so the chunk around a
   *     small read passes streams (P11).
   */
  public void readAwaited(
      SetView view,
      int member,
      Request request,
      int wantedBytes,
      Future<?> answered,
      long timeoutNs,
      BiConsumer<Reply, Payload> onReply) {
    boolean small = request.getReadObject().getLength() < Transfers.BYTES_MIN;
    Peer peer = small && lone.isAlone() ? peer(view, member) : null;
    Runnable lent =
        () -> {
          hasLent = true;
          read(new Route(view, member, Lanes.LENT, _ -> {}), request, onReply);
        };
    if (peer == null || !peer.tryServeHere(lent, answered, timeoutNs)) {
      read(route(view, member, request, wantedBytes), request, onReply);
    }
  }

  private void read(Route route, Request request, BiConsumer<Reply, Payload> onReply) {
    ReadLoad load = readsAt(route.view, route.member);
    boolean near = isNear(route.view, route.member);
    load.onSent(configs.nowNs());
    lone.onSent();
    call(
        route,
        request,
        Payload.EMPTY,
        (reply, payload) -> {
          route.onEnded.accept(reply);
          load.onEnded(configs.nowNs(), near);
          lone.onEnded();
          onReply.accept(reply, payload);
        });
  }
}
