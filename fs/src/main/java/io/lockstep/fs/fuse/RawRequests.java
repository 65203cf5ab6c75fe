package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.KernelCaches.Answer;
import io.lockstep.fs.kernel.KernelCaches.Name;
import io.lockstep.fs.vfs.Directories;
import io.lockstep.fs.vfs.OperationLog.Kind;
import io.lockstep.fs.vfs.RenameMode;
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
 * <p>To add one: its number, a line in {@link #serve}, and a method that decodes, calls the vfs
 * once, and replies. Immutable.
 */
final class RawRequests {
  private static final int READDIRPLUS = 44;
  private static final int RENAME2 = 45;
  private static final int LSEEK = 46;
  private static final int STATX = 52;

  private final FuseLibrary fuse;
  private final Pointer channel;
  private final RequestFrame frame;
  private final KernelCaches caches;
  private final Directories directories;

  RawRequests(
      FuseLibrary fuse,
      Pointer channel,
      RequestFrame frame,
      KernelCaches caches,
      Directories directories) {
    this.fuse = fuse;
    this.channel = channel;
    this.frame = frame;
    this.caches = caches;
    this.directories = directories;
  }

  /** Serves the request on the thread that received it; false if libfuse has to. */
  boolean serve(FuseRequest request) {
    switch (request.opcode()) {
      case READDIRPLUS -> readdirplus(request);
      case RENAME2 -> rename2(request);
      case LSEEK -> lseek(request);
      case STATX -> statx(request);
      default -> {
        return false;
      }
    }
    return true;
  }

  /** {@code fuse_read_in: handle 8 | cursor 8 | size 4 | ...}. */
  private void readdirplus(FuseRequest request) {
    serve(
        Kind.READDIR,
        request,
        t -> {
          DirectoryPlusBuffer entries =
              new DirectoryPlusBuffer(request.data(request.intAt(16)), caches);
          directories.read(request.longAt(0), request.longAt(8), false, entries);
          reply(t, entries.finish(request.node()));
        });
  }

  /** {@code fuse_rename2_in: new parent 8 | flags 4 | pad 4}, then both names. */
  private void rename2(FuseRequest request) {
    serve(
        Kind.RENAME,
        request,
        t -> {
          long newParent = request.longAt(0);
          RenameMode mode = LinuxFlags.renameMode(request.intAt(8));
          ByteString name = request.name(request.bodyAddress() + 16);
          ByteString newName = request.name(request.bodyAddress() + 16 + name.size() + 1);
          Name from = new Name(request.node(), name);
          caches.rename(t.pid(), t.caller(), from, new Name(newParent, newName), mode);
          reply(t, 0);
        });
  }

  /**
   * {@code fuse_lseek_in: handle 8 | offset 8 | whence 4 | pad 4}; answered with an offset. The
   * kernel asks only for data and holes.
   */
  private void lseek(FuseRequest request) {
    serve(
        Kind.LSEEK,
        request,
        t -> {
          int whence = request.intAt(16);
          if (whence != LinuxFlags.SEEK_DATA && whence != LinuxFlags.SEEK_HOLE) {
            throw new Outcome(ErrorCode.INVALID_ARGUMENT, "lseek with " + whence);
          }
          boolean hole = whence == LinuxFlags.SEEK_HOLE;
          long found = caches.seek(request.node(), request.longAt(0), request.longAt(8), hole);
          request.data(Long.BYTES).putLong(found);
          reply(t, Long.BYTES);
        });
  }

  /**
   * A stat that asks for the time of birth. {@code fuse_statx_out: seconds 8 | nanoseconds 4 |
   * unused 20 | fuse_statx}.
   */
  private void statx(FuseRequest request) {
    serve(
        Kind.GETATTR,
        request,
        t -> {
          Answer answer = caches.attributes(t.pid(), request.node(), false);
          double seconds = answer.attributeSeconds();
          ByteBuffer out = request.data(32 + StatLayout.STATX_BYTES);
          out.putLong((long) seconds).putInt((int) (seconds % 1 * 1e9)).put(new byte[20]);
          StatLayout.putStatx(out, answer.attributes());
          reply(t, out.position());
        });
  }

  private void serve(Kind kind, FuseRequest request, RequestFrame.Body body) {
    frame.serve(kind, 0, request.node(), body, (t, errno) -> send(t, errno, 0));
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
