package io.lockstep.wire.netty;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import io.lockstep.core.Check;
import io.lockstep.core.Checksums;
import io.lockstep.core.Limits;
import io.lockstep.wire.Payload;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Encodes, checks and decodes frames. The documentation of this package has a drawing. Immutable.
 */
final class FrameFormat {
  static final int PREFIX_BYTES = 16;
  static final int CHECKSUM_BYTES = 4;
  static final int OVERHEAD_BYTES = PREFIX_BYTES + CHECKSUM_BYTES;

  /** The largest frame before the handshake has succeeded. */
  static final int STRANGER_BYTES_MAX = 64 << 10;

  static final int BYTES_MAX = OVERHEAD_BYTES + Limits.HEADER_BYTES_MAX + Limits.PAYLOAD_BYTES_MAX;

  private static final int MAGIC = 'L' << 8 | 'S';
  private static final int VERSION = 1;

  /** How a connection with TLS begins. */
  private static final int TLS_HANDSHAKE = 0x1603;

  private static final int RECURSION_MAX = 32;

  private FrameFormat() {}

  /** Checks the prefix at {@code index} and returns the total length of its frame. */
  static int checkedLength(ByteBuf in, int index, int bytesMax) throws BadFrame {
    long total = in.getUnsignedInt(index);
    int magic = in.getUnsignedShort(index + 4);
    if (total >>> 16 == TLS_HANDSHAKE) {
      throw new BadFrame("the peer uses TLS, but this process has a secret, not a certificate");
    }
    if (magic != MAGIC) {
      throw new BadFrame(String.format("magic 0x%04x instead of 0x%04x", magic, MAGIC));
    }
    int version = in.getUnsignedByte(index + 6);
    if (version != VERSION) {
      throw new BadFrame("frame version " + version + " instead of " + VERSION);
    }
    if (FrameType.ofNumber(in.getUnsignedByte(index + 7)) == null) {
      throw new BadFrame("frame type " + in.getUnsignedByte(index + 7));
    }
    if (total < OVERHEAD_BYTES || total > bytesMax) {
      throw new BadFrame(
          "frame of " + total + " bytes, allowed are " + OVERHEAD_BYTES + " to " + bytesMax);
    }
    long header = in.getUnsignedInt(index + 8);
    long payload = total - OVERHEAD_BYTES - header;
    if (header > Limits.HEADER_BYTES_MAX || payload < 0 || payload > Limits.PAYLOAD_BYTES_MAX) {
      throw new BadFrame("header of " + header + " bytes in a frame of " + total);
    }
    if (in.getUnsignedInt(index + 12) != 0) {
      throw new BadFrame("flags 0x" + Long.toHexString(in.getUnsignedInt(index + 12)));
    }
    return (int) total;
  }

  /**
   * Decodes a whole frame that passed {@link #checkedLength}. The payload holds its own reference
   * to {@code frame}.
   */
  static InboundFrame decode(ByteBuf frame) throws BadFrame {
    int start = frame.readerIndex();
    int headerBytes = frame.getInt(start + 8);
    int headBytes = PREFIX_BYTES + headerBytes;
    int payloadBytes = frame.readableBytes() - OVERHEAD_BYTES - headerBytes;
    Payload payload =
        payloadBytes == 0
            ? Payload.EMPTY
            : ByteBufPayload.of(frame.retainedSlice(start + headBytes, payloadBytes));
    try {
      int found = frame.getInt(start + headBytes + payloadBytes);
      int expected = checksum(frame.nioBuffer(start, headBytes), payload);
      if (found != expected) {
        throw new BadFrame(String.format("checksum 0x%08x instead of 0x%08x", found, expected));
      }
      FrameType type = FrameType.ofNumber(frame.getUnsignedByte(start + 7));
      byte[] header = ByteBufUtil.getBytes(frame, start + PREFIX_BYTES, headerBytes);
      return new InboundFrame(type, parse(type, header), payload);
    } catch (BadFrame e) {
      payload.release();
      throw e;
    }
  }

  /** The checksum of a frame. It uses that of the payload, which so is read only once. */
  static int checksum(ByteBuffer head, Payload payload) {
    return Checksums.combine(Checksums.crc32c(head), payload.checksum(), payload.sizeBytes());
  }

  /** From an array, because the code that Protobuf has for direct buffers is much larger. */
  private static MessageLite parse(FrameType type, byte[] header) throws BadFrame {
    CodedInputStream in = CodedInputStream.newInstance(header);
    in.setRecursionLimit(RECURSION_MAX);
    in.setSizeLimit(Limits.HEADER_BYTES_MAX);
    try {
      return type.parser().parseFrom(in);
    } catch (IOException e) {
      throw new BadFrame("malformed " + type + ": " + e.getMessage());
    }
  }

  /** Says which part is too large to be sent; null if none is. */
  static String excess(MessageLite header, Payload payload) {
    return excess(header.getSerializedSize(), payload);
  }

  static String excess(int headerBytes, Payload payload) {
    if (headerBytes > Limits.HEADER_BYTES_MAX) {
      return "header of " + headerBytes + " bytes, at most " + Limits.HEADER_BYTES_MAX;
    }
    if (payload.sizeBytes() > Limits.PAYLOAD_BYTES_MAX) {
      return "payload of " + payload.sizeBytes() + " bytes, at most " + Limits.PAYLOAD_BYTES_MAX;
    }
    return null;
  }

  /**
   * An encoded message with a number, which is not negative, in this field. Of a field that occurs
   * twice, Protobuf takes the last. A builder would copy the message, and measure it again.
   */
  static byte[] withNumber(byte[] message, int field, long number) {
    int added = CodedOutputStream.computeUInt64Size(field, number);
    byte[] longer = Arrays.copyOf(message, message.length + added);
    try {
      CodedOutputStream.newInstance(longer, message.length, added).writeUInt64(field, number);
    } catch (IOException _) {
      throw Check.unreachable("a field of %d bytes does not fit", added);
    }
    return longer;
  }

  /** Puts prefix and header at the writer index of {@code out}. */
  static void writeHead(ByteBuf out, FrameType type, byte[] header, int payloadBytes) {
    int headerBytes = header.length;
    out.writeInt(OVERHEAD_BYTES + headerBytes + payloadBytes);
    out.writeShort(MAGIC);
    out.writeByte(VERSION);
    out.writeByte(type.number());
    out.writeInt(headerBytes);
    out.writeInt(0);
    out.writeBytes(header);
  }
}
