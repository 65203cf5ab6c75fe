package io.lockstep.fs.fuse;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.KernelCaches.Answer;
import io.lockstep.fs.kernel.KernelCaches.Name;
import io.lockstep.fs.vfs.OperationLog.Kind;
import io.lockstep.fs.vfs.Vfs;
import java.nio.ByteBuffer;
import jnr.ffi.Pointer;

/**
 * Serves the kernel's requests that libfuse 2 does not know. Each is read in the memory of its
 * {@link FuseThread}, and answered through the channel without libfuse. Otherwise the rules of
 * {@link RequestFrame#serve} hold. An unknown request that is not named here goes to libfuse, which
 * answers ENOSYS: the kernel then does without it.
 *
 * <p>An interrupt of a request that is served here reaches libfuse, too. libfuse does not find the
 * request, and has the kernel send the interrupt again until the request is answered.
 *
 * <p>To add one: its number and fields in {@link KernelRequest}, a line in {@link #serve}, and a
 * method that decodes, calls the vfs once, and replies. Immutable.
 */
final class RawRequests {
  private final FuseLibrary fuse;
  private final Pointer channel;
  private final RequestFrame frame;
  private final KernelCaches caches;
  private final Vfs vfs;
  private final FlagOperations flags;

  RawRequests(FuseLibrary fuse, Pointer channel, RequestFrame frame, KernelCaches caches, Vfs vfs) {
    this.fuse = fuse;
    this.channel = channel;
    this.frame = frame;
    this.caches = caches;
    this.vfs = vfs;
    this.flags = new FlagOperations(vfs, caches);
  }

  /** Serves the request on the thread that received it; false if libfuse has to. */
  boolean serve(FuseRequest request) {
    switch (request.opcode()) {
      case KernelRequest.READDIRPLUS -> serve(Kind.READDIR, request, this::readdirplus);
      case KernelRequest.RENAME2 -> serve(Kind.RENAME, request, this::rename2);
      case KernelRequest.LSEEK -> serve(Kind.LSEEK, request, this::lseek);
      case KernelRequest.STATX -> serve(Kind.GETATTR, request, this::statx);
      case KernelRequest.SYNCFS -> serve(Kind.FSYNCDIR, request, this::syncfs);
      case KernelRequest.IOCTL -> {
        return tryIoctl(request);
      }
      default -> {
        return false;
      }
    }
    return true;
  }

  private boolean tryIoctl(FuseRequest request) {
    if (FlagOperations.isGet(request.ioctlCommand())) {
      serve(Kind.GETXATTR, request, (t, in) -> reply(t, flags.get(in)));
    } else if (FlagOperations.isSet(request.ioctlCommand())) {
      serve(Kind.SETXATTR, request, (t, in) -> reply(t, flags.set(in)));
    } else {
      return false;
    }
    return true;
  }

  private void readdirplus(FuseThread t, FuseRequest request) throws Outcome {
    DirectoryPlusBuffer entries =
        new DirectoryPlusBuffer(request.data(request.askedBytes()), caches);
    vfs.directories().read(request.handle(), request.offset(), false, entries);
    reply(t, entries.finish(request.node()));
  }

  private void syncfs(FuseThread t, FuseRequest request) throws Outcome {
    vfs.syncFilesystem();
    reply(t, 0);
  }

  private void rename2(FuseThread t, FuseRequest request) throws Outcome {
    Name from = new Name(request.node(), request.name());
    Name to = new Name(request.newParent(), request.secondName());
    caches.rename(t.pid(), t.caller(), from, to, request.renameMode());
    reply(t, 0);
  }

  /** Answered with an offset. The kernel asks only for data and holes. */
  private void lseek(FuseThread t, FuseRequest request) throws Outcome {
    int whence = request.whence();
    if (whence != LinuxFlags.SEEK_DATA && whence != LinuxFlags.SEEK_HOLE) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "lseek with " + whence);
    }
    boolean hole = whence == LinuxFlags.SEEK_HOLE;
    long found = caches.seek(request.node(), request.handle(), request.offset(), hole);
    request.data(Long.BYTES).putLong(found);
    reply(t, Long.BYTES);
  }

  /**
   * A stat that asks for the time of birth. {@code fuse_statx_out: seconds 8 | nanoseconds 4 |
   * unused 20 | fuse_statx}.
   */
  private void statx(FuseThread t, FuseRequest request) throws Outcome {
    Answer answer = caches.attributes(t.pid(), request.node(), false);
    double seconds = answer.attributeSeconds();
    ByteBuffer out = request.data(32 + StatLayout.STATX_BYTES);
    out.putLong((long) seconds).putInt((int) (seconds % 1 * 1e9)).put(new byte[20]);
    StatLayout.putStatx(out, answer.attributes());
    reply(t, out.position());
  }

  private void serve(Kind kind, FuseRequest request, RequestFrame.Operation operation) {
    frame.serve(
        kind, 0, request.node(), t -> operation.run(t, request), (t, errno) -> send(t, errno, 0));
  }

  /** Success, with the first {@code sizeBytes} of {@link FuseRequest#data} behind the header. */
  private void reply(FuseThread t, int sizeBytes) {
    send(t, 0, sizeBytes);
  }

  private void send(FuseThread t, int errno, int sizeBytes) {
    long parts = t.memory().replyParts(errno, sizeBytes);
    t.replied(fuse.fuse_chan_send(channel, parts, FuseRequest.REPLY_PARTS));
  }
}
