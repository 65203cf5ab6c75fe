package io.lockstep.fs.handover;

import static io.lockstep.linux.Constants.O_NONBLOCK;
import static io.lockstep.linux.MountCalls.MOUNTS;

import io.lockstep.core.Check;
import io.lockstep.core.Range;
import io.lockstep.fs.fuse.FuseDevice;
import io.lockstep.fs.fuse.Journal;
import io.lockstep.fs.fuse.KernelRequest;
import java.io.IOException;
import jnr.constants.platform.linux.Fcntl;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Talks to the kernel through an inherited descriptor of /dev/fuse, before the mount's threads
 * serve it. Immutable.
 */
record Device(FuseDevice kernel) implements KernelLink {
  private static final int F_SETFL = Fcntl.F_SETFL.intValue();

  int descriptor() {
    return kernel.descriptor();
  }

  /**
   * Whether the kernel still waits for the answer to a request. This answers the request's
   * interrupt with "try again", to which the kernel says ENOENT only if the request is over. If the
   * request was interrupted, the kernel sends that interrupt again.
   */
  @Override
  public boolean isAwaited(KernelRequest request) {
    return request.needsAnswer()
        && kernel.refuse(request.unique() | 1, ErrorCodes.EAGAIN()) != -ErrorCodes.ENOENT();
  }

  @Override
  public void refuse(KernelRequest request) {
    kernel.refuse(request.unique(), ErrorCodes.EIO());
  }

  /**
   * Receives a request that has queued; false if there is none.
   *
   * @throws IOException if the directory was unmounted
   */
  @Override
  public boolean tryReceive(RequestSlot into) throws IOException {
    MOUNTS.fcntl(descriptor(), F_SETFL, O_NONBLOCK);
    try {
      int size = kernel.receive(into.address(), Journal.REQUEST_BYTES);
      if (size == 0) {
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
    MOUNTS.fcntl(descriptor(), F_SETFL, 0);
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
    kernel.invalidate(node);
  }

  @Override
  public void pages(long node, Range pages) {
    kernel.invalidate(node, pages);
  }

  @Override
  public void size(long node, long atLeast) {
    throw Check.unreachable("a successor raises no size before it serves");
  }
}
