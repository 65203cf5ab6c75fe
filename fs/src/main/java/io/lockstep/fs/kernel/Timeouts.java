package io.lockstep.fs.kernel;

import com.google.protobuf.ByteString;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import java.util.function.LongPredicate;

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
  /**
   * Each absolute path needs the attributes of the root. But people stat the mount point to see
   * whether a mount is dead, so the kernel keeps them only for a moment.
   */
  private static final double ROOT_SECONDS = 0.01;

  private static final double LOOSE_ROOT_SECONDS = 1;

  /** The timeouts in the answer to a lookup. */
  record Entry(double nameSeconds, double attributeSeconds) {}

  private final Vfs vfs;
  private final Nodes nodes;
  private final MovedDirectories moved;
  private final KernelAcls acls;
  private final LongPredicate known;
  private final double looseSeconds;

  /**
   * @param known whether the kernel has a node
   * @param looseSeconds how long the kernel may keep everything, without a lease; usually 0
   */
  Timeouts(
      Vfs vfs,
      Nodes nodes,
      MovedDirectories moved,
      KernelAcls acls,
      LongPredicate known,
      double looseSeconds) {
    this.vfs = vfs;
    this.nodes = nodes;
    this.moved = moved;
    this.acls = acls;
    this.known = known;
    this.looseSeconds = looseSeconds;
  }

  double ofStat(long node, Attributes shown) {
    if (looseSeconds > 0) {
      return node == Nodes.ROOT ? Math.min(looseSeconds, LOOSE_ROOT_SECONDS) : looseSeconds;
    }
    double seconds =
        isPlain(node) && !acls.mayHaveOther(node, shown.getAccessAcl())
            ? vfs.cacheTimeouts().lend(shown) / 1e9
            : 0;
    return node == Nodes.ROOT ? Math.min(seconds, ROOT_SECONDS) : seconds;
  }

  Entry ofLookup(int thread, long parent, ByteString name, long node, Attributes shown) {
    if (looseSeconds > 0 || !isPlain(node)) {
      return new Entry(looseSeconds, looseSeconds);
    }
    long nameNs =
        isPlain(parent)
            ? vfs.cacheTimeouts().lendName(thread, nodes.inode(parent), name, shown)
            : 0;
    if (nameNs > 0) {
      // Without attributes the thread asks again at once, which shows when the name's time began.
      return new Entry(nameNs / 1e9, 0);
    }
    double seconds = ofStat(node, shown);
    return new Entry(0, seconds > 0 && known.test(node) ? seconds : 0);
  }

  /** For both the name and the attributes of an entry. A listing lends neither. */
  double ofListing() {
    return looseSeconds;
  }

  /** A notice does not reach an alias, and all questions about a watched node must arrive. */
  private boolean isPlain(long node) {
    return node == MovedDirectories.withoutAlias(node) && !moved.isWatched(node);
  }
}
