package io.lockstep.fs.kernel;

import com.google.protobuf.ByteString;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongConsumer;

/**
 * Remembers the access control list that the kernel was given for each node.
 *
 * <p>A list has no timeout. The kernel forgets it when it asks for attributes or checks a name
 * again, but not when it finds the node under a new name. So attributes may be lent only if the
 * kernel has no other list than theirs (P14).
 *
 * <p>Guarded by the monitor of its map.
 */
final class KernelAcls {
  static final int NODES_MAX = 8192;

  private final Map<Long, ByteString> given = new LinkedHashMap<>(16, 0.75f, true);
  private final LongConsumer drop;

  /**
   * @param drop makes the kernel forget the list of a node, also one that it is waiting for
   */
  KernelAcls(LongConsumer drop) {
    this.drop = drop;
  }

  /**
   * @param acl empty = the node has none
   */
  void onGiven(long node, ByteString acl) {
    Long unsure = null;
    synchronized (given) {
      ByteString before = given.put(node, acl);
      if (before != null && !before.equals(acl)) {
        // The answer may go to getfacl, and leave the old list in the kernel.
        unsure = node;
      } else if (given.size() > NODES_MAX) {
        unsure = given.keySet().iterator().next();
        given.remove(unsure);
      }
    }
    if (unsure != null) {
      drop.accept(unsure);
    }
  }

  /** The kernel has changed the node itself, and forgets its list. */
  void onChanged(long node) {
    synchronized (given) {
      given.remove(node);
    }
  }

  boolean mayHaveOther(long node, ByteString acl) {
    synchronized (given) {
      return !given.getOrDefault(node, acl).equals(acl);
    }
  }
}
