package io.lockstep.fs.handover;

import com.google.protobuf.ByteString;
import io.lockstep.core.Range;
import io.lockstep.fs.fuse.LinuxFlags;
import io.lockstep.wire.message.KeptEntry;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Reads the fields of a request of the kernel that a handover needs. See {@code linux/fuse.h}.
 * Confined to the owner of its bytes.
 */
record KernelRequest(ByteBuffer bytes) {
  static final int FORGET = 2;
  static final int READ = 15;
  static final int WRITE = 16;
  static final int RELEASE = 18;
  static final int FSYNC = 20;
  static final int FLUSH = 25;
  static final int INIT = 26;
  static final int RELEASEDIR = 29;
  static final int SETLK = 32;
  static final int SETLKW = 33;
  static final int INTERRUPT = 36;
  static final int BATCH_FORGET = 42;

  private static final int BODY = 40;

  KernelRequest {
    bytes.order(ByteOrder.nativeOrder());
  }

  static KernelRequest of(ByteString kept) {
    return new KernelRequest(kept.asReadOnlyByteBuffer().slice());
  }

  int opcode() {
    return bytes.getInt(4);
  }

  /** The kernel's number of the request, which it never uses again. */
  long unique() {
    return bytes.getLong(8);
  }

  long node() {
    return bytes.getLong(16);
  }

  boolean needsAnswer() {
    return opcode() != FORGET && opcode() != BATCH_FORGET && opcode() != INTERRUPT;
  }

  /** Of a request about an open file or directory. */
  long handle() {
    return bytes.getLong(BODY);
  }

  /** Of a read or write. */
  Range range() {
    long offset = bytes.getLong(BODY + 8);
    return new Range(offset, offset + bytes.getInt(BODY + 16));
  }

  /** Whether this is a read or write through the kernel's pages. */
  boolean usesPages() {
    return (opcode() == READ || opcode() == WRITE) && LinuxFlags.usesPages(bytes.getInt(BODY + 20));
  }

  /** The request as an entry of the log. */
  KeptEntry entry() {
    return KeptEntry.newBuilder()
        .setRequest(ByteString.copyFrom(bytes.slice(0, bytes.getInt(0))))
        .build();
  }
}
