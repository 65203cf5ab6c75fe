package io.lockstep.fs.fuse;

import static io.lockstep.linux.ProcessCalls.PROCESSES;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Map;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Answers for the file behind a {@link SyncDevice}. It is the root of a FUSE mount of its own, has
 * only zeros, and stores nothing. The layouts are those of {@link InitReply}, {@link FuseReply} and
 * {@link StatLayout}. Immutable.
 */
record SyncFile(FuseDevice kernel) {
  /** The room that one request needs. */
  static final int REQUEST_BYTES = 2 * LoopDevice.BLOCK_BYTES;

  private static final int REGULAR = 0100600;
  private static final int MINOR = 31;

  /** So losetup(8) needs no answer, even if the process is stopped. */
  private static final long ATTRIBUTE_SECONDS = Integer.MAX_VALUE;

  Map<String, String> mountOptions() {
    return Map.of(
        "fd", Integer.toString(kernel.descriptor()),
        "rootmode", Integer.toOctalString(REGULAR),
        "user_id", Integer.toUnsignedString(PROCESSES.getuid()),
        "group_id", Integer.toUnsignedString(PROCESSES.getgid()));
  }

  /** Answers with success, if the file has such an operation. */
  void answer(KernelRequest request) {
    ByteBuffer body =
        switch (request.opcode()) {
          case KernelRequest.INIT ->
              zeros(64).putInt(7).putInt(MINOR).putInt(20, LoopDevice.BLOCK_BYTES);
          case KernelRequest.GETATTR ->
              zeros(104)
                  .putLong(0, ATTRIBUTE_SECONDS)
                  .putLong(16, request.node())
                  .putLong(24, DirtyBlock.DEVICE_BYTES)
                  .putInt(76, REGULAR)
                  .putInt(80, /* links= */ 1);
          case KernelRequest.OPEN -> zeros(16).putInt(8, LinuxFlags.FOPEN_DIRECT_IO);
          case KernelRequest.READ -> zeros(request.askedBytes());
          case KernelRequest.WRITE -> zeros(8).putInt(request.askedBytes());
          case KernelRequest.STATFS -> zeros(80).putInt(40, LoopDevice.BLOCK_BYTES);
          default -> null;
        };
    if (body != null) {
      byte[] bytes = new byte[body.capacity()];
      body.get(0, bytes);
      kernel.answer(request.unique(), bytes);
    } else if (request.needsAnswer()) {
      kernel.refuse(request.unique(), ErrorCodes.ENOSYS());
    }
  }

  private static ByteBuffer zeros(int sizeBytes) {
    return ByteBuffer.allocate(sizeBytes).order(ByteOrder.nativeOrder());
  }
}
