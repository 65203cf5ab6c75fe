package io.lockstep.fs.handover;

import io.lockstep.core.Check;
import io.lockstep.core.Range;
import io.lockstep.fs.fuse.Journal;
import io.lockstep.fs.fuse.KernelRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Talks to the kernel through an inherited descriptor of /dev/fuse, before libfuse serves it.
 * Immutable.
 */
record Device(int descriptor) implements KernelLink {
  private static final int ENOENT = 2;
  private static final int EIO = 5;
  private static final int EAGAIN = 11;
  private static final int ENODEV = 19;
  private static final int F_SETFL = 4;
  private static final int O_NONBLOCK = 04000;
  private static final int NOTIFY_INVAL_INODE = 2;
  private static final int HEADER_BYTES = 16;

  /**
   * Whether the kernel still waits for the answer to a request. This answers the request's
   * interrupt with "try again", to which the kernel says ENOENT only if the request is over. If the
   * request was interrupted, the kernel sends that interrupt again.
   */
  @Override
  public boolean isAwaited(KernelRequest request) {
    return request.needsAnswer() && send(-EAGAIN, request.unique() | 1) != ENOENT;
  }

  @Override
  public void refuse(KernelRequest request) {
    send(-EIO, request.unique());
  }

  /**
   * Receives a request that has queued; false if there is none.
   *
   * @throws IOException if the directory was unmounted
   */
  @Override
  public boolean tryReceive(RequestSlot into) throws IOException {
    SystemCalls.C.fcntl(descriptor, F_SETFL, O_NONBLOCK);
    try {
      long size = SystemCalls.C.read(descriptor, into.address(), Journal.REQUEST_BYTES);
      if (size < 0 && SystemCalls.errno() == ENODEV) {
        throw new Unmounted();
      }
      return size > 0;
    } finally {
      block();
    }
  }

  /**
   * Makes reads wait. All processes share this setting, and one may have died in {@link
   * #tryReceive}.
   */
  @Override
  public void block() {
    SystemCalls.C.fcntl(descriptor, F_SETFL, 0);
  }

  /** The connection is over. */
  static final class Unmounted extends IOException {
    private static final long serialVersionUID = 1;

    Unmounted() {
      super("the directory was unmounted while no process served it");
    }
  }

  @Override
  public void attributes(long node) {
    send(NOTIFY_INVAL_INODE, 0, node, -1, 0);
  }

  @Override
  public void pages(long node, Range pages) {
    long length = pages.end() == Range.ALL.end() ? 0 : pages.end() - pages.offset();
    send(NOTIFY_INVAL_INODE, 0, node, pages.offset(), length);
  }

  @Override
  public void size(long node, long atLeast) {
    throw Check.unreachable("a successor raises no size before it serves");
  }

  /** Returns 0 or an errno. */
  private int send(int error, long unique, long... body) {
    ByteBuffer message =
        ByteBuffer.allocate(HEADER_BYTES + body.length * Long.BYTES).order(ByteOrder.nativeOrder());
    message.putInt(message.capacity()).putInt(error).putLong(unique).asLongBuffer().put(body);
    return SystemCalls.C.write(descriptor, message.array(), message.capacity()) < 0
        ? SystemCalls.errno()
        : 0;
  }
}
