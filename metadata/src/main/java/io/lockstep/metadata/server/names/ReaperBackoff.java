package io.lockstep.metadata.server.names;

import io.lockstep.metadata.catalogue.Quota;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Lets small orphans gather between two batches of the {@link Reaper} (P15). A batch costs two log
 * entries and flushes of each member, however few files it has, and each save leaves an orphan.
 *
 * <p>After a batch that was not full, the next one waits for {@link #REST_NS}, unless it is full,
 * has more than small files, or a disk or quota is nearly used up. Confined to the master agent.
 */
final class ReaperBackoff {
  private static final long REST_NS = TimeUnit.SECONDS.toNanos(3);

  private final MasterContext context;
  private final Namespace namespace;
  private final int batchMax;
  private long untilNs;

  ReaperBackoff(MasterContext context, Namespace namespace, int batchMax) {
    this.context = context;
    this.namespace = namespace;
    this.batchMax = batchMax;
    this.untilNs = context.nowNs();
  }

  /** The reaper deletes some of this many orphans that are due. */
  void onBatch(int dueCount) {
    untilNs = context.nowNs() + (dueCount < batchMax ? REST_NS : 0);
  }

  /**
   * Whether these orphans, which are due, wait for more.
   *
   * @param freeBytes of the storage daemon that has the least
   */
  boolean holdsBack(List<Long> due, long freeBytes) {
    return context.nowNs() - untilNs < 0
        && due.size() < batchMax
        && freeBytes >= OrphanAge.SCARCE_BYTES
        && Boolean.TRUE.equals(
            context.read(state -> due.stream().allMatch(inode -> mayWait(state, inode))));
  }

  /** A segment or a half copy may hold up a heal. */
  private boolean mayWait(KvReader state, long inode) {
    Attributes orphan = namespace.attributes(state, inode);
    return orphan != null
        && Convert.allocated(orphan) <= OrphanAge.SMALL_BYTES
        && !orphan.getSegment()
        && !namespace.isHalfCopy(state, inode)
        && !Quota.of(state, namespace, orphan.getVolume()).isNearlyUsed();
  }
}
