package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.SpaceReport.Owner;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Adds up all inodes of a volume by user and by group, in steps. An inode is charged as in the
 * quota: its usage, less the part that is exempt. So hard links, segments and open files without a
 * name need no rule here. Confined to one step at a time.
 */
final class OwnerCount {
  /** A client can make up any number of owners. Those that are counted are counted exactly. */
  static final int OWNERS_MAX = 10_000;

  private final long volume;
  private final Map<Integer, Usage> users = new HashMap<>();
  private final Map<Integer, Usage> groups = new HashMap<>();
  private boolean ownersMissing;
  private long snapshotBytes;
  private long deletedBytes;
  private long nextInode;

  OwnerCount(long volume) {
    this.volume = volume;
  }

  /** Reads up to {@code rowsMax} inodes, and returns how many. Fewer means that none is left. */
  int step(KvReader state, int rowsMax) {
    int[] read = {0};
    VolumeInodes.of(state, volume)
        .scan(
            KeyLayout.inode(nextInode),
            Keys.endOf(KeyLayout.INODE),
            (_, value) -> {
              Inode inode = Inode.decode(value);
              if (inode.volume() == volume) {
                count(state, inode);
              }
              nextInode = inode.id() + 1;
              return ++read[0] < rowsMax;
            });
    return read[0];
  }

  private void count(KvReader state, Inode inode) {
    Usage exempt = inode.exempt();
    Usage charge = inode.usage().minus(exempt);
    if (!charge.equals(Usage.NONE)) {
      add(users, inode.uid(), charge);
      add(groups, inode.gid(), charge);
    }
    if (exempt.bytes() == 0) {
      return;
    }
    if (inode.isDead() && state.get(KeyLayout.orphan(inode.id())) == null) {
      snapshotBytes += exempt.bytes();
    } else {
      deletedBytes += exempt.bytes();
    }
  }

  private void add(Map<Integer, Usage> owners, int id, Usage charge) {
    if (owners.size() < OWNERS_MAX || owners.containsKey(id)) {
      owners.merge(id, charge, Usage::plus);
    } else {
      ownersMissing = true;
    }
  }

  SpaceReport.Whole result(KnownSizes inodes) {
    return new SpaceReport.Whole(
        sorted(users),
        sorted(groups),
        ownersMissing,
        snapshotBytes,
        deletedBytes,
        new SpaceReport.Sizes(inodes, sizes(users), sizes(groups)));
  }

  private static List<Owner> sorted(Map<Integer, Usage> owners) {
    return owners.entrySet().stream()
        .map(each -> new Owner(each.getKey(), each.getValue()))
        .sorted(
            Comparator.comparingLong((Owner owner) -> -owner.usage().bytes())
                .thenComparingLong(owner -> -owner.usage().inodes())
                .thenComparingInt(Owner::id))
        .toList();
  }

  private static KnownSizes sizes(Map<Integer, Usage> owners) {
    Largest<KnownSizes.Sized> largest = KnownSizes.collector();
    owners.forEach((id, usage) -> largest.offer(new KnownSizes.Sized(id, usage.bytes())));
    return new KnownSizes(largest);
  }
}
