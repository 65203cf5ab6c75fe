package io.lockstep.fs.fuse;

import static io.lockstep.linux.FileCalls.FILES;
import static io.lockstep.linux.MountCalls.MOUNTS;

import io.lockstep.core.Range;
import io.lockstep.linux.Errno;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * A descriptor of /dev/fuse. Each read takes one request of the kernel, and each write is one
 * answer or notice.
 *
 * <pre>
 *   fuse_out_header             length 4 | negative errno, or kind of notice 4 | unique 8
 *   fuse_notify_inval_inode_out node 8 | offset 8 | length 8
 * </pre>
 *
 * <p>Immutable.
 */
public record FuseDevice(int descriptor) {
  private static final Logger LOG = LoggerFactory.getLogger(FuseDevice.class);
  private static final int HEADER_BYTES = 16;
  private static final int NOTIFY_INVAL_INODE = 2;

  /** As an offset. */
  private static final long NO_PAGES = -1;

  /** As a length: all pages that follow. */
  private static final long TO_THE_END = 0;

  /** Returns the size of the next request, 0 at the end of the mount, or a negative errno. */
  public int receive(long address, int roomBytes) {
    while (true) {
      long size = MOUNTS.read(descriptor, address, roomBytes);
      if (size >= 0) {
        return (int) size;
      }
      int errno = Errno.last();
      if (errno == ErrorCodes.ENODEV()) {
        return 0;
      }
      // ENOENT: the request was interrupted while it was read.
      if (errno != ErrorCodes.ENOENT()) {
        if (errno != ErrorCodes.EINTR() && errno != ErrorCodes.EAGAIN()) {
          LOG.warn("/dev/fuse cannot be read: {}", Errno.text(errno));
        }
        return -errno;
      }
    }
  }

  /** Sends these {@code struct iovec} as one answer. Returns 0, or a negative errno. */
  int send(long vectors, int count) {
    if (MOUNTS.writev(descriptor, vectors, count) >= 0) {
      return 0;
    }
    int errno = Errno.last();
    // With these two, the request or the mount is over.
    if (errno != ErrorCodes.ENOENT() && errno != ErrorCodes.ENODEV()) {
      LOG.warn("the kernel refuses an answer: {}", Errno.text(errno));
    }
    return -errno;
  }

  /** Answers with an error. Returns 0, or a negative errno. */
  public int refuse(long unique, int errno) {
    return write(message(-errno, unique, 0));
  }

  void answer(long unique, byte[] body) {
    write(message(0, unique, body.length).put(body));
  }

  /** Makes the kernel drop the attributes of a node. */
  public void invalidate(long node) {
    invalidate(node, NO_PAGES, 0);
  }

  /** Makes the kernel drop these pages, too. Waits for those that a request has locked. */
  public void invalidate(long node, Range pages) {
    long length = pages.end() == Range.ALL.end() ? TO_THE_END : pages.end() - pages.offset();
    invalidate(node, pages.offset(), length);
  }

  private void invalidate(long node, long offset, long length) {
    ByteBuffer notice = message(NOTIFY_INVAL_INODE, 0, 3 * Long.BYTES);
    write(notice.putLong(node).putLong(offset).putLong(length));
  }

  private static ByteBuffer message(int code, long unique, int bodyBytes) {
    ByteBuffer message = ByteBuffer.allocate(HEADER_BYTES + bodyBytes);
    message.order(ByteOrder.nativeOrder());
    return message.putInt(message.capacity()).putInt(code).putLong(unique);
  }

  private int write(ByteBuffer message) {
    byte[] bytes = new byte[message.capacity()];
    message.get(0, bytes);
    return MOUNTS.write(descriptor, bytes, bytes.length) < 0 ? -Errno.last() : 0;
  }

  void close() {
    FILES.close(descriptor);
  }
}
