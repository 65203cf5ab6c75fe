package io.lockstep.replication.members;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Times;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Knows the members of replica sets, sends requests to them, and counts the outstanding reads of
 * each. Any thread may call it. Guarded by its concurrent map.
 */
public final class Members {
  /** A read over the network costs about as much as waiting for so many reads on this machine. */
  private static final int FAR = 4;

  private final PeerDirectory peers;
  private final ConfigCache configs;
  private final long timeoutNs;

  /** Outstanding reads by address. */
  private final Map<String, AtomicInteger> reads = new ConcurrentHashMap<>();

  public Members(PeerDirectory peers, ConfigCache configs, Times times) {
    this.peers = peers;
    this.configs = configs;
    this.timeoutNs = times.memberCallNs();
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
  void call(
      SetView view,
      int member,
      Request request,
      Payload payload,
      BiConsumer<Reply, Payload> onReply) {
    call(view, member, request, payload, () -> true, onReply);
  }

  /** The same, but repeated only if {@code mayRepeat} says so, on a thread of the transport. */
  void call(
      SetView view,
      int member,
      Request request,
      Payload payload,
      BooleanSupplier mayRepeat,
      BiConsumer<Reply, Payload> onReply) {
    Peer peer = peer(view, member);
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

  private int load(SetView view, int member) {
    AtomicInteger load = reads.get(view.address(member));
    int outstanding = load == null ? 0 : load.get();
    Peer peer = peer(view, member);
    return peer != null && peer.isNear() ? outstanding : outstanding + FAR;
  }

  /** As {@link #call}, for a read: it counts as outstanding until the reply. */
  public void read(SetView view, int member, Request request, BiConsumer<Reply, Payload> onReply) {
    AtomicInteger load =
        reads.computeIfAbsent(view.address(member), address -> new AtomicInteger());
    load.incrementAndGet();
    call(
        view,
        member,
        request,
        Payload.EMPTY,
        (reply, payload) -> {
          load.decrementAndGet();
          onReply.accept(reply, payload);
        });
  }
}
