package io.lockstep.metadata.server.sets;

import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.posix.Layouts;
import java.util.Map;
import java.util.TreeMap;

/**
 * The blocks that the members of a restored set have counted for one page of objects (P54). Blocks
 * can change while size and time stay, so each count is compared with the log. Confined to the
 * master agent.
 */
final class FoundBlocks {
  private final Map<Long, ObjectState> counts = new TreeMap<>();
  private final int level;

  FoundBlocks(int level) {
    this.level = level;
  }

  /** As in a post-op, the highest count of the members holds. */
  void add(ObjectState object) {
    boolean damaged = object.hasSettledSize() && object.getSettledSize() != object.getSize();
    if (object.hasAllocated() && !object.getTombstone() && !damaged) {
      counts.merge(
          object.getInode(), object, (a, b) -> a.getAllocated() < b.getAllocated() ? b : a);
    }
  }

  /** Below feature level 7, the blocks follow in {@link #corrections}. */
  AdoptObjects.Item.Builder addTo(AdoptObjects.Item.Builder item) {
    ObjectState count = counts.get(item.getInode());
    return level >= FeatureLevel.SEVENTH && count != null && count.getSize() == item.getSize()
        ? item.setAllocated(count.getAllocated())
        : item;
  }

  /** The report that gives each inode its blocks, once it has the size of its object. */
  RefreshInodes corrections(KvReader state, Namespace namespace, AdoptObjects adopted) {
    RefreshInodes.Builder report = RefreshInodes.newBuilder();
    Map<Long, Attributes> changed = new TreeMap<>();
    for (AdoptObjects.Item item : adopted.getItemsList()) {
      changed.put(item.getInode(), namespace.attributes(state, item.getInode()));
    }
    counts.forEach((inode, count) -> {
      Attributes known = namespace.attributes(state, inode);
      if (known != null && known.getSet() == adopted.getSet() && differ(known, count)) {
        changed.put(inode, known);
        report
            .addUpdatesBuilder()
            .setInode(inode)
            .setToken(known.getSizeToken())
            .setSize(count.getSize())
            .setAllocated(count.getAllocated());
      }
    });
    // A deleted file is exempt from quotas only with the blocks that it had when it was closed.
    changed.forEach((inode, known) -> {
      if (known != null && known.getNlink() == 0) {
        report.addClosed(inode);
      }
    });
    return report.build();
  }

  private static boolean differ(Attributes known, ObjectState count) {
    Attributes object = Layouts.ofObject(known);
    if (object.getSize() != count.getSize()) {
      return false;
    }
    if (!object.hasAllocated()) {
      return object.getSize() > 0 || count.getAllocated() > 0;
    }
    return count.getAllocatedAtMost()
        ? object.getAllocated() > count.getAllocated()
        : object.getAllocated() != count.getAllocated();
  }
}
