package io.lockstep.fs.names;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/**
 * Records of which inodes the kernel may keep the attributes (P14). When the cache forgets such
 * attributes, they are outdated. They stay so until a thread reports that the kernel has dropped
 * them. So no thread releases a lease while another one has yet to tell the kernel.
 *
 * <p>Confined to the lock of its {@link NameCache}.
 */
public final class KernelCachedAttributes {
  /** Bounds the memory, and the notices to the kernel that one recall waits for. */
  public static final int LENT_MAX = 32_768;

  /** The oldest cached entry is first. */
  private final Set<Long> lent = new LinkedHashSet<>();

  /** By inode: a number that rises each time that any attributes become outdated. */
  private final Map<Long, Long> outdated = new HashMap<>();

  private long last;

  public void lend(long inode) {
    lent.remove(inode);
    lent.add(inode);
    if (lent.size() > LENT_MAX) {
      onForgotten(lent.iterator().next());
    }
  }

  void onForgotten(long inode) {
    if (lent.remove(inode)) {
      outdated.put(inode, ++last);
    }
  }

  void onAllForgotten() {
    Set.copyOf(lent).forEach(this::onForgotten);
  }

  /** Its keys are the inodes whose attributes the kernel has to drop. */
  public Map<Long, Long> outdated() {
    return outdated.isEmpty() ? Map.of() : Map.copyOf(outdated);
  }

  /** The kernel has dropped a result of {@link #outdated}. What is outdated once more stays. */
  void onDropped(Map<Long, Long> dropped) {
    dropped.forEach(outdated::remove);
  }
}
