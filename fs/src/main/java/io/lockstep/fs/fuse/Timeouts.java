package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import java.util.function.IntSupplier;
import jnr.ffi.LastError;
import jnr.ffi.Runtime;

/**
 * Decides for how long the kernel may keep the name and the attributes in an answer, in seconds
 * (P14).
 *
 * <p>A notice to drop attributes may overtake the answer that brings them. The kernel then ignores
 * that answer, but only if it answers a lookup or a stat, and only if the kernel had the inode
 * already. No other answer may be kept. Before Linux 6.13, it also takes the answer if it evicts
 * the inode in the same moment, and then keeps old attributes until their timeout.
 *
 * <p>Immutable.
 */
final class Timeouts {
  private static final int EINVAL = 22;

  /**
   * Each absolute path needs the attributes of the root. But people stat the mount point to see
   * whether a mount is dead, so the kernel keeps them only for a moment.
   */
  private static final double ROOT_SECONDS = 0.01;

  /** The timeouts in the answer to a lookup. */
  record Entry(double nameSeconds, double attributeSeconds) {}

  private final Vfs vfs;
  private final RequestFrame frame;
  private final MovedDirectories moved;
  private final IntSupplier device;
  private final double looseSeconds;
  private final LibC libC = LibC.load();

  /**
   * @param device the descriptor of /dev/fuse
   * @param looseSeconds how long the kernel may keep everything, without a lease; usually 0
   */
  Timeouts(
      Vfs vfs,
      RequestFrame frame,
      MovedDirectories moved,
      IntSupplier device,
      double looseSeconds) {
    this.vfs = vfs;
    this.frame = frame;
    this.moved = moved;
    this.device = device;
    this.looseSeconds = looseSeconds;
  }

  double ofStat(long node, Attributes shown) {
    if (looseSeconds > 0) {
      return looseSeconds;
    }
    double seconds = isPlain(node) ? vfs.loans().lend(shown) / 1e9 : 0;
    return node == RequestFrame.ROOT_NODE ? Math.min(seconds, ROOT_SECONDS) : seconds;
  }

  /** For an answer that lends nothing. */
  Entry loose() {
    return new Entry(looseSeconds, looseSeconds);
  }

  Entry ofLookup(FuseRequest request, long parent, ByteString name, long node, Attributes shown) {
    if (looseSeconds > 0 || !isPlain(node)) {
      return loose();
    }
    long nameNs =
        isPlain(parent) ? vfs.loans().lendName(request.pid(), frame.inode(parent), name, shown) : 0;
    if (nameNs > 0) {
      // Without attributes the thread asks again at once, which shows when the name's time began.
      return new Entry(nameNs / 1e9, 0);
    }
    double seconds = ofStat(node, shown);
    return new Entry(0, seconds > 0 && isKnown(request, node) ? seconds : 0);
  }

  /** A notice does not reach an alias, and all questions about a watched node must arrive. */
  private boolean isPlain(long node) {
    return node == MovedDirectories.withoutAlias(node) && !moved.isWatched(node);
  }

  /**
   * Whether the kernel has the inode. A notice to store no bytes in it changes nothing. Newer
   * kernels refuse it with EINVAL after they have found an inode that is no regular file.
   */
  private boolean isKnown(FuseRequest request, long node) {
    StoreNotice.putEmpty(request.data(StoreNotice.BYTES), node);
    long written = libC.write(device.getAsInt(), request.dataAddress(), StoreNotice.BYTES);
    return written >= 0 || LastError.getLastError(Runtime.getSystemRuntime()) == EINVAL;
  }
}
