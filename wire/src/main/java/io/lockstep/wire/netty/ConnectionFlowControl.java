package io.lockstep.wire.netty;

import io.lockstep.core.Times;
import io.lockstep.wire.Lanes;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Busy;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.room.OldestRequest;
import io.lockstep.wire.netty.room.RoomQueue.Turn;
import io.lockstep.wire.netty.room.Rooms;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Gets room for the frames and answers of one connection, and decides when its client hears that
 * the server is busy (P46).
 *
 * <p>Masters and storage daemons need no room. So Raft never waits for clients, and two relays in
 * opposite directions cannot wait for each other.
 *
 * <p>Confined to the event loop of its connection.
 */
final class ConnectionFlowControl {
  /** The time between two notes to a waiting client. */
  static final long NOTE_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** A mount reports a member after so long, so an older progress is of no use to it. */
  private static final long LATE_NS = Times.DEFAULT.memberCallNs();

  /** What one request holds of its server, from its arrival until its answer is sent. */
  static final class Claim {
    final Reservation reserved;
    private final Turn frame;

    /** Whether it says something about the disk. Staged bytes only wait for other members. */
    private final boolean timed;

    /** Null until the request is the next of its connection. */
    private @Nullable Turn answer;

    private long begunNs;

    private Claim(Reservation reserved, Turn frame, boolean timed) {
      this.reserved = reserved;
      this.frame = frame;
      this.timed = timed;
    }

    /** The answer is sent, or none will be. */
    void end() {
      frame.end();
      if (answer != null) {
        answer.end();
      }
    }
  }

  private final Rooms rooms;
  private final OldestRequest progress;
  private final String party;
  private final long client;
  private final boolean limited;
  private final boolean timed;
  private final Runnable onGranted;

  /** The oldest first. */
  private final Set<Claim> executing = new LinkedHashSet<>();

  /** Of the frame that is arriving. */
  private @Nullable Turn frame;

  private boolean awaitsFrameRoom;
  private boolean awaitsAnswerRoom;
  private long nextNoteNs = System.nanoTime();

  /**
   * @param party the certificate of the client
   * @param onGranted runs on any thread when the connection has got room for which it waits
   */
  ConnectionFlowControl(
      ServerContext context, PeerIdentity peer, String party, Runnable onGranted) {
    this.rooms = context.rooms;
    this.progress = context.progress;
    this.party = party;
    this.client = Lanes.client(peer.session());
    this.limited = peer.role() != Role.MASTER && peer.role() != Role.STORAGE;
    this.timed = peer.role() == Role.CLIENT && context.options.identity().role() == Role.STORAGE;
    this.onGranted = onGranted;
  }

  /** Whether the next frame, of this length, may be received now. */
  boolean tryBeginFrame(int bytes) {
    if (frame == null) {
      frame = limited ? rooms.forFrame(party, bytes, onGranted) : Turn.FREE;
    }
    awaitsFrameRoom = !frame.isGranted();
    return !awaitsFrameRoom;
  }

  boolean awaitsFrameRoom() {
    return awaitsFrameRoom;
  }

  boolean awaitsRoom() {
    return awaitsFrameRoom || awaitsAnswerRoom;
  }

  /**
   * A frame has arrived. Only a payload keeps its room: a request to a master may wait for another
   * mount, whose answer needs room, too.
   */
  Claim onRequest(Request request, Payload payload) {
    Turn arrived = frame == null ? Turn.FREE : frame;
    frame = null;
    if (payload.sizeBytes() == 0) {
      arrived.end();
    }
    return new Claim(Reservation.of(request, payload), arrived, timed && !request.hasStageBytes());
  }

  /** Whether the answer to the next request has room. */
  boolean tryReserveAnswer(Claim next) {
    if (next.answer == null) {
      int bytes = next.reserved.answerBytes();
      next.answer = limited ? rooms.forAnswer(party, bytes, onGranted) : Turn.FREE;
    }
    awaitsAnswerRoom = !next.answer.isGranted();
    return !awaitsAnswerRoom;
  }

  void onExecute(Claim claim, long nowNs) {
    if (claim.timed) {
      claim.begunNs = nowNs;
      executing.add(claim);
      progress.onBegun(claim, client, nowNs);
    }
  }

  /** The handler has answered, and so has released the payload of the request. */
  void onAnswer(Claim claim) {
    claim.frame.end();
    if (claim.timed) {
      executing.remove(claim);
      progress.onAnswered(claim, client, System.nanoTime());
    }
  }

  /** The connection takes no more requests. */
  void onEnded() {
    if (frame != null) {
      frame.end();
    }
    awaitsAnswerRoom = false;
  }

  /** Whether {@link #maybeNote} may soon have something to say. */
  boolean mayNeedNote() {
    return timed && (awaitsRoom() || !executing.isEmpty());
  }

  /**
   * Returns a note if the client waits because of others. A daemon that is slow for its only client
   * has no such excuse.
   *
   * @param heldBack whether the client has as many unfinished requests as it may have
   */
  @Nullable Busy maybeNote(boolean heldBack, long nowNs) {
    if (!timed || nowNs - nextNoteNs < 0) {
      return null;
    }
    boolean slow = !executing.isEmpty() && nowNs - executing.iterator().next().begunNs >= NOTE_NS;
    boolean waitsForOthers =
        (awaitsRoom() && executing.isEmpty())
            || ((awaitsRoom() || heldBack || slow)
                && progress.hasServedOthers(client, nowNs - LATE_NS));
    long standstillNs = waitsForOthers ? progress.standstillNs(nowNs) : LATE_NS;
    if (standstillNs >= LATE_NS) {
      return null;
    }
    nextNoteNs = nowNs + NOTE_NS / 2;
    return Busy.newBuilder().setStandstillMs((int) (standstillNs / 1_000_000)).build();
  }
}
