package io.lockstep.storage.server.relay;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Pool;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.wire.Lanes;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.StagedWrite;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StageBytes;
import io.lockstep.wire.message.StageBytesReply;
import io.lockstep.wire.message.WriteStaged;
import io.lockstep.wire.netty.room.Rooms;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member's part in relaying a stream (P44). It keeps the bytes of a {@link StageBytes}, passes
 * them to the next member, and later joins them to the mount's {@link WriteStaged}. It only carries
 * bytes: the write is then checked like any other, and no member is reported from here.
 *
 * <p>Any thread may call it. Guarded by its table and its atomic.
 */
public final class Relay {
  private static final Logger LOG = LoggerFactory.getLogger(Relay.class);

  /** Shorter than a mount waits for a write, which may be behind this on a new connection (P11). */
  private static final long ONWARD_NS = TimeUnit.SECONDS.toNanos(3);

  private static final long SWEEP_NS = TimeUnit.SECONDS.toNanos(1);

  /** Not that of the small requests of heals and votes, which would queue behind a stream. */
  private static final int LANE = 1;

  private final DaemonContext context;
  private final StagedBytes staged =
      new StagedBytes(Pool.RELAYED_PAYLOADS.capacity(Rooms.directBytes()));
  private final AtomicBoolean sweepArmed = new AtomicBoolean();

  public Relay(DaemonContext context) {
    this.context = context;
  }

  /**
   * Answers when this member and all later ones have the bytes, or one of them cannot.
   *
   * @param payload released here
   */
  public void stage(StageBytes request, Replica replica, Payload payload, Responder responder) {
    PeerIdentity sender = responder.peer();
    boolean relayed = sender.role() == Role.STORAGE;
    long mount = relayed ? request.getMount() : Lanes.client(sender.session());
    StagedBytes.Key key = new StagedBytes.Key(mount, replica.set, request.getNumber());
    SetConfig config = replica.view().config();
    if (relayed && config.memberOn(sender.daemon()) == null) {
      responder.fail(ErrorCode.ACCESS_DENIED, "the sender is no member of this set");
    } else if (request.getOnwardCount() >= config.members().size()) {
      responder.fail(ErrorCode.BAD_REQUEST, "the chain has more members than this set");
    } else if (!staged.tryKeep(
        key, replica.volume, payload, request.getLowWater(), context.nowNs())) {
      RareBranch.RELAY_IS_FULL.reach();
      answer(responder, "member " + replica.view().member() + " has no room", 0, 1);
    } else {
      armSweep();
      passOn(request, key, replica, payload, responder);
    }
    payload.release();
  }

  private void passOn(
      StageBytes request,
      StagedBytes.Key key,
      Replica replica,
      Payload payload,
      Responder responder) {
    List<Integer> onward = request.getOnwardList();
    if (onward.isEmpty()) {
      answer(responder, "", 0, staged.placesOfMount());
      return;
    }
    int next = onward.getFirst();
    Peer peer = context.member(replica, next, replica.view().address(next));
    if (peer == null) {
      staged.drop(key);
      answer(responder, "the address of member " + next + " is unknown", 0, 1);
      return;
    }
    StageBytes.Builder rest =
        request.toBuilder()
            .setMount(key.mount())
            .clearOnward()
            .addAllOnward(onward.subList(1, onward.size()));
    long sentNs = context.nowNs();
    context.counters().relayedBytes.add(payload.sizeBytes());
    peer.lane(LANE)
        .call(
            Request.newBuilder().setStageBytes(rest).build(),
            payload.retain(),
            ONWARD_NS,
            (reply, none) -> {
              none.release();
              String obstacle = StagedWrite.obstacle(next, reply);
              if (!obstacle.isEmpty()) {
                staged.drop(key);
              }
              int places = Math.min(staged.placesOfMount(), StagedWrite.places(reply));
              answer(responder, obstacle, context.nowNs() - sentNs, places);
            });
  }

  /** An obstacle is no failure of the request: the mount must see that this member moves (P8). */
  private static void answer(Responder responder, String obstacle, long onwardNs, int places) {
    StageBytesReply.Builder body =
        StageBytesReply.newBuilder().setObstacle(obstacle).setOnwardNs(onwardNs).setPlaces(places);
    responder.reply(Reply.newBuilder().setStageBytes(body).build());
  }

  /**
   * Gives the handler the write with its bytes. If those are missing or damaged, this hangs up:
   * after a mere refusal, later writes would pass this one, and a crash could leave a gap in a log.
   *
   * @param payload released here
   */
  public void unpack(
      Request request, Payload payload, Responder responder, RequestHandler handler) {
    payload.release();
    WriteStaged write = request.getWriteStaged();
    long mount = Lanes.client(responder.peer().session());
    long set = write.getWrite().getContext().getSet();
    StagedBytes.Key key = new StagedBytes.Key(mount, set, write.getNumber());
    StagedBytes.Kept taken = staged.take(key);
    Payload bytes = taken == null ? null : taken.payload();
    if (bytes == null) {
      RareBranch.STAGED_BYTES_ARE_MISSING.reach();
      responder.hangUp();
    } else if (bytes.sizeBytes() != write.getLength() || bytes.checksum() != write.getChecksum()) {
      RareBranch.STAGED_BYTES_ARE_DAMAGED.reach();
      LOG.warn(
          "set {}: relayed bytes have a wrong checksum, and the mount will send them again;"
              + " if this recurs, test the memory of the machines of this set",
          Long.toHexString(set));
      staged.onWritten(key, taken);
      bytes.release();
      responder.hangUp();
    } else {
      handler.onRequest(
          StagedWrite.unwrap(request),
          bytes,
          responder.through((reply, none) -> {
            staged.onWritten(key, taken);
            responder.reply(reply, none);
          }));
    }
  }

  private void armSweep() {
    if (sweepArmed.compareAndSet(false, true)) {
      context.control().schedule(SWEEP_NS, this::sweep);
    }
  }

  private void sweep() {
    sweepArmed.set(false);
    staged.dropExpired(context.nowNs());
    if (staged.count() > 0) {
      armSweep();
    }
  }

  /** How many payloads wait for their writes. */
  public int stagedCount() {
    return staged.count();
  }

  public void close() {
    staged.dropAll();
  }
}
