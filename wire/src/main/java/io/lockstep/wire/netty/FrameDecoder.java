package io.lockstep.wire.netty;

import io.lockstep.wire.netty.room.Rooms;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Splits the received bytes into frames.
 *
 * <p>A frame that arrives whole is a slice of the receive buffer. A frame that arrives in parts is
 * collected in a buffer of exactly its length, so that its payload is contiguous. The socket writes
 * the rest of a long frame into that buffer directly, see {@link ReceiveBuffers}. The first bad
 * frame ends the decoding: it is reported as {@link BadFrame} through {@code exceptionCaught}, and
 * all later bytes are discarded.
 *
 * <p>A frame that arrives in parts gets its buffer only when the {@link Gate} allows it (P46).
 *
 * <p>Confined to the event loop of its channel.
 */
final class FrameDecoder extends ChannelInboundHandlerAdapter {
  /** Decides when a frame may take memory. */
  interface Gate {
    /**
     * Whether a frame of this length may be collected now. If not, the gate must stop the reading
     * from the socket, and call {@link FrameDecoder#retry} later.
     */
    boolean tryBegin(int bytes);

    default void onBytes() {}
  }

  /** How much to read at once behind the end of a frame, if the next one will probably wait. */
  private static final int CAUTIOUS_BYTES = 4 << 10;

  private final TransportCounters counters;
  private Gate gate = _ -> true;

  /** Bytes that were read before the socket could be stopped. Not empty only while blocked. */
  private final ArrayDeque<ByteBuf> unread = new ArrayDeque<>(0);

  /** The gate has refused a frame of {@link #wanted} bytes. */
  private boolean blocked;

  /** The gate has refused the last long frame at first. */
  private boolean crowded;

  private int bytesMax = FrameFormat.STRANGER_BYTES_MAX;

  /**
   * The received part of a frame: of its prefix until {@link #wanted} is the length of the whole
   * frame.
   */
  private ByteBuf partial;

  private int wanted;

  /** Bytes of {@link #partial} that are counted already. */
  private int counted;

  private boolean broken;

  FrameDecoder(TransportCounters counters) {
    this.counters = counters;
  }

  /** The peer belongs to the cluster: accept large frames from now on. */
  void trust() {
    bytesMax = FrameFormat.BYTES_MAX;
  }

  void use(Gate newGate) {
    gate = newGate;
  }

  boolean isInFrame() {
    return partial != null;
  }

  /** Limits a read from the socket, so that a connection holds few bytes while it waits. */
  int readBytesMax() {
    if (!crowded) {
      return Integer.MAX_VALUE;
    }
    return CAUTIOUS_BYTES + (partial == null ? 0 : wanted - partial.readableBytes());
  }

  /**
   * Returns the buffer into which the socket may write the rest of the current frame, with a
   * reference for the caller. Null if the length of the frame is not known yet, or if less than
   * {@code bytesMin} of it is missing.
   */
  @Nullable ByteBuf lend(int bytesMin) {
    boolean known = partial != null && !blocked && wanted > FrameFormat.PREFIX_BYTES;
    if (!known || wanted - partial.readableBytes() < bytesMin) {
      return null;
    }
    counted = partial.readableBytes();
    return partial.retain();
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // The very buffer that was lent.
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    boolean lent = in == partial;
    counters.onBytesIn(in.readableBytes() - (lent ? counted : 0));
    gate.onBytes();
    decode(ctx, in, lent);
  }

  /** Goes on with a frame that the gate has refused, if it allows it now. */
  void retry(ChannelHandlerContext ctx) {
    if (!blocked || !gate.tryBegin(wanted)) {
      return;
    }
    blocked = false;
    if (partial != null) {
      partial.capacity(wanted);
    } else {
      partial = ctx.alloc().directBuffer(wanted);
    }
    List<ByteBuf> early = List.copyOf(unread);
    unread.clear();
    early.forEach(in -> decode(ctx, in, false));
  }

  private boolean tryBegin() {
    blocked = !gate.tryBegin(wanted);
    if (wanted > Rooms.FREE_BYTES_MAX) {
      crowded = blocked;
    }
    return !blocked;
  }

  private void decode(ChannelHandlerContext ctx, ByteBuf in, boolean lent) {
    try {
      if (lent) {
        onFilled(ctx);
        return;
      }
      while (!broken && !blocked && in.isReadable()) {
        ByteBuf frame = partial == null ? whole(ctx, in) : gathered(in);
        if (frame != null) {
          handOn(ctx, frame);
        }
      }
      if (blocked && in.isReadable()) {
        unread.add(in.retain());
      }
    } catch (BadFrame e) {
      discardAll();
      ctx.fireExceptionCaught(e);
    } finally {
      in.release();
    }
  }

  /** Returns the next frame if {@code in} holds all of it, else begins to collect it. */
  private ByteBuf whole(ChannelHandlerContext ctx, ByteBuf in) throws BadFrame {
    wanted = FrameFormat.PREFIX_BYTES;
    if (in.readableBytes() >= wanted) {
      wanted = FrameFormat.checkedLength(in, in.readerIndex(), bytesMax);
      if (in.readableBytes() >= wanted) {
        return in.readRetainedSlice(wanted);
      }
      if (!tryBegin()) {
        return null;
      }
    }
    partial = ctx.alloc().directBuffer(wanted);
    return gathered(in);
  }

  private void onFilled(ChannelHandlerContext ctx) throws BadFrame {
    if (partial.readableBytes() == wanted) {
      ByteBuf frame = partial;
      partial = null;
      handOn(ctx, frame);
    }
  }

  private ByteBuf gathered(ByteBuf in) throws BadFrame {
    partial.writeBytes(in, Math.min(wanted - partial.readableBytes(), in.readableBytes()));
    if (partial.readableBytes() < wanted) {
      return null;
    }
    if (wanted == FrameFormat.PREFIX_BYTES) {
      wanted = FrameFormat.checkedLength(partial, 0, bytesMax);
      if (tryBegin()) {
        partial.capacity(wanted);
      }
      return null;
    }
    ByteBuf frame = partial;
    partial = null;
    return frame;
  }

  private static void handOn(ChannelHandlerContext ctx, ByteBuf frame) throws BadFrame {
    InboundFrame decoded;
    try {
      decoded = FrameFormat.decode(frame);
    } finally {
      frame.release();
    }
    ctx.fireChannelRead(decoded);
  }

  private void discardAll() {
    broken = true;
    blocked = false;
    unread.forEach(ByteBuf::release);
    unread.clear();
    if (partial != null) {
      partial.release();
      partial = null;
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    discardAll();
    ctx.fireChannelInactive();
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    discardAll();
  }
}
