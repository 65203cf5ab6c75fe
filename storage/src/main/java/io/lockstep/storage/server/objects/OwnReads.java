package io.lockstep.storage.server.objects;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;

/**
 * Reads an object of this daemon for a vote, or for a repair whose source is the member itself. The
 * answers are those that another member would send. Immutable.
 */
public final class OwnReads {
  private static final PeerIdentity SELF =
      new PeerIdentity(Role.STORAGE, Holder.OF_SECRET, "this daemon", 0, 0, null, 0, _ -> false);

  /** A copy for a snapshot or clone waits until its source has no doubted blocks. */
  private static final DoubtedReads SETTLED = (_, _, _, _) -> false;

  private final DaemonContext context;
  private final long set;

  public OwnReads(DaemonContext context, long set) {
    this.context = context;
    this.set = set;
  }

  public void ask(Request request, Peer.ReplyHandler onReply) {
    Replica replica = context.replicas().get(set);
    if (replica == null || replica.isLost()) {
      onReply.onReply(
          Replies.failure(ErrorCode.NO_REPLICA, "this daemon has no replica of set " + set),
          Payload.EMPTY);
      return;
    }
    long deadlineNs = context.nowNs() + context.options().callTimeoutNs();
    RequestOperation.Call call =
        new RequestOperation.Call(replica, Payload.EMPTY, new Answer(onReply), deadlineNs);
    switch (request.getBodyCase()) {
      case STAT_OBJECT ->
          context
              .disk(request.getStatObject().getInode())
              .submit(Reads.stat(call, request.getStatObject()));
      case HASH_OBJECT ->
          context
              .disk(request.getHashObject().getInode())
              .submit(Reads.hash(call, request.getHashObject(), SETTLED));
      case PULL_OBJECT ->
          context
              .disk(request.getPullObject().getInode())
              .submit(Reads.pull(call, request.getPullObject()));
      case CAST_BALLOT ->
          context
              .disk(request.getCastBallot().getInode())
              .submit(new BallotRead(call, request.getCastBallot()));
      default -> throw Check.unreachable("%s reads no object", request.getBodyCase());
    }
  }

  private record Answer(Peer.ReplyHandler onReply) implements Responder {
    @Override
    public void reply(Reply reply, Payload payload) {
      onReply.onReply(reply, payload);
    }

    @Override
    public PeerIdentity peer() {
      return SELF;
    }
  }
}
