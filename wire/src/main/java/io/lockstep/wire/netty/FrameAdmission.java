package io.lockstep.wire.netty;

import io.lockstep.wire.message.Busy;
import io.lockstep.wire.netty.room.Rooms;
import io.netty.channel.ChannelHandlerContext;
import io.netty.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Holds back a client's frame until it has room, and closes the connection if the frame stops
 * advancing (P46). It looks at the connection twice a second while something is under way, and then
 * also sends the notes that the server is busy. It counts its looks, not the time, so that a pause
 * of this process is not taken for one of the client.
 *
 * <p>Confined to the event loop of its connection.
 */
final class FrameAdmission implements FrameDecoder.Gate {
  /** The server's end of the connection. */
  interface Owner {
    boolean isServing();

    /** Whether the client has as many unfinished requests as it may have. */
    boolean isHeldBack();

    /** Executes what may begin, and starts or stops reading from the socket. */
    void pump();

    void onBusy(Busy note);
  }

  private final ServerContext context;
  private final ChannelHandlerContext ctx;
  private final FrameDecoder decoder;
  private final ConnectionFlowControl turns;
  private final Owner owner;
  private @Nullable Future<?> timer;
  private int idleLooks;

  /** Whether the last frame that needed room had to wait for it. */
  private boolean frozen;

  private long notedNs = System.nanoTime();

  FrameAdmission(
      ServerContext context,
      ChannelHandlerContext ctx,
      FrameDecoder decoder,
      ConnectionFlowControl turns,
      Owner owner) {
    this.context = context;
    this.ctx = ctx;
    this.decoder = decoder;
    this.turns = turns;
    this.owner = owner;
  }

  @Override
  public boolean tryBegin(int bytes) {
    boolean isNew = !turns.awaitsFrameRoom();
    boolean begins = owner.isServing() && turns.tryBeginFrame(bytes);
    if (isNew && bytes > Rooms.FREE_BYTES_MAX && frozen == begins) {
      frozen = !begins;
      Sockets.freezeReceiveBuffer(ctx.channel().config(), frozen);
    }
    if (!begins) {
      owner.pump();
    }
    return begins;
  }

  @Override
  public void onBytes() {
    idleLooks = 0;
  }

  /** The connection has got room for which it waits. */
  void onGranted() {
    if (!owner.isServing()) {
      return;
    }
    try {
      decoder.retry(ctx.pipeline().context(decoder));
    } catch (OutOfMemoryError e) {
      ctx.pipeline().fireExceptionCaught(e);
    }
    owner.pump();
  }

  /** When the client last heard that it waits for others. Its reads then wait longer, too. */
  long notedNs() {
    return notedNs;
  }

  /** Something may have begun, or may have to wait. */
  void watch() {
    if (!owner.isServing()) {
      return;
    }
    if (turns.awaitsRoom()) {
      maybeNote();
    }
    if (timer == null && (turns.mayNeedNote() || decoder.isInFrame())) {
      timer =
          ctx.executor().schedule(this::look, ConnectionFlowControl.NOTE_NS, TimeUnit.NANOSECONDS);
    }
  }

  private void look() {
    timer = null;
    if (!owner.isServing()) {
      return;
    }
    boolean awaitsBytes = decoder.isInFrame() && ctx.channel().config().isAutoRead();
    idleLooks = awaitsBytes ? idleLooks + 1 : 0;
    if (idleLooks * ConnectionFlowControl.NOTE_NS > context.options.limits().stallNs()) {
      context.peerErrors.add(
          ctx.channel().remoteAddress(), "stalled", "a frame has stopped advancing");
      ctx.close();
    } else {
      maybeNote();
      watch();
    }
  }

  private void maybeNote() {
    long nowNs = System.nanoTime();
    Busy note = turns.maybeNote(owner.isHeldBack(), nowNs);
    if (note != null) {
      notedNs = nowNs;
      owner.onBusy(note);
    }
  }
}
