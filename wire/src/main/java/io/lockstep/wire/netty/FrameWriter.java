package io.lockstep.wire.netty;

import com.google.protobuf.MessageLite;
import io.lockstep.core.Checksums;
import io.lockstep.wire.Payload;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelOutboundInvoker;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Writes frames into the outbound buffer of a channel. Must be called on the event loop of the
 * channel. Immutable.
 */
final class FrameWriter {
  /** Copying so few bytes costs less than sending a frame in three parts. */
  private static final int COPIED_BYTES_MAX = 16 << 10;

  private FrameWriter() {}

  /**
   * Writes one frame without flushing, and releases {@code payload} once it is sent or lost. The
   * future completes when the whole frame is sent. A large payload in direct memory goes to the
   * socket as it is. A payload on the heap is copied into the frame, since the socket would have to
   * copy it anyway.
   */
  static ChannelFuture write(
      ChannelOutboundInvoker out, FrameType type, byte[] header, Payload payload) {
    ByteBuffer[] bytes = payload.buffers();
    return payload.sizeBytes() > COPIED_BYTES_MAX && isDirect(bytes)
        ? writeAside(out, type, header, payload, bytes)
        : writeInOne(out, type, header, payload, bytes);
  }

  static ChannelFuture write(
      ChannelOutboundInvoker out, FrameType type, MessageLite header, Payload payload) {
    return write(out, type, header.toByteArray(), payload);
  }

  private static boolean isDirect(ByteBuffer[] bytes) {
    for (ByteBuffer b : bytes) {
      if (!b.isDirect()) {
        return false;
      }
    }
    return bytes.length > 0;
  }

  private static ChannelFuture writeInOne(
      ChannelOutboundInvoker out,
      FrameType type,
      byte[] header,
      Payload payload,
      ByteBuffer[] bytes) {
    int size = payload.sizeBytes();
    int total = FrameFormat.OVERHEAD_BYTES + header.length + size;
    ByteBuf frame = allocate(total);
    if (frame == null) {
      return failed(out, payload);
    }
    FrameFormat.writeHead(frame, type, header, size);
    for (ByteBuffer b : bytes) {
      frame.writeBytes(b);
    }
    payload.release();
    frame.writeInt(Checksums.crc32c(frame.nioBuffer()));
    return out.write(frame);
  }

  private static ChannelFuture writeAside(
      ChannelOutboundInvoker out,
      FrameType type,
      byte[] header,
      Payload payload,
      ByteBuffer[] bytes) {
    int headBytes = FrameFormat.PREFIX_BYTES + header.length;
    ByteBuf around = allocate(headBytes + FrameFormat.CHECKSUM_BYTES);
    if (around == null) {
      return failed(out, payload);
    }
    FrameFormat.writeHead(around, type, header, payload.sizeBytes());
    around.writeInt(FrameFormat.checksum(around.nioBuffer(), payload));
    out.write(around.readRetainedSlice(headBytes));
    if (payload instanceof ByteBufPayload pooled) {
      // A view of its own, so that other holders of this payload do not see its indices move.
      out.write(pooled.buffer().slice());
      return out.write(around);
    }
    out.write(Unpooled.wrappedBuffer(bytes));
    return out.write(around).addListener(_ -> payload.release());
  }

  /** Null if the process has no direct memory left: only this connection fails then. */
  private static ByteBuf allocate(int sizeBytes) {
    try {
      return Buffers.ALLOCATOR.directBuffer(sizeBytes, sizeBytes);
    } catch (OutOfMemoryError _) {
      return null;
    }
  }

  private static ChannelFuture failed(ChannelOutboundInvoker out, Payload payload) {
    payload.release();
    return out.newFailedFuture(new IOException("no direct memory is left for a frame"));
  }
}
