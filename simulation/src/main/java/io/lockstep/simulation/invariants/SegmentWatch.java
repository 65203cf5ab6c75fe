package io.lockstep.simulation.invariants;

import io.lockstep.metadata.catalogue.StampTable;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.TokenMessage;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;

/**
 * Checks what a report about a segment does to its file (P26). Confined to the thread of the
 * simulation.
 */
final class SegmentWatch {
  /** The token of a segment's last report, and what backups saw of its file then. */
  private record Seen(
      TokenMessage token, long reign, long restore, RevertRecord revert, long changes) {}

  private final Cluster cluster;
  private final BiConsumer<String, String> violated;
  private final Namespace namespace = new Namespace();
  private final Map<Long, Seen> bySegment = new HashMap<>();

  SegmentWatch(Cluster cluster, BiConsumer<String, String> violated) {
    this.cluster = cluster;
    this.violated = violated;
  }

  void check(Attributes segment) {
    Attributes file =
        cluster
            .masters()
            .read(
                state -> namespace.attributes(state, namespace.fileOf(state, segment.getInode())));
    if (file == null || !file.hasLayout() || segment.getSizeToken().getTerm() == 0) {
      return;
    }
    if (file.getSizeToken().equals(segment.getSizeToken())) {
      violated.accept(
          "inode " + file.getInode(), "P26 has the token of its segment " + segment.getInode());
    }
    // A restored log may repeat the reign, and counts the changes from its backup on.
    long restore = cluster.masters().read(state -> new StampTable(state).restoredNumber());
    // A revert takes back the counts of settlings that have changed no byte.
    long volume = cluster.masters().volume().getVolume();
    RevertRecord revert = cluster.masters().catalogue(all -> all.snapshots(volume).getRevert());
    Seen now =
        new Seen(
            segment.getSizeToken(),
            cluster.masters().reign(),
            restore,
            revert,
            file.getLayout().getChanges());
    Seen before = bySegment.put(segment.getInode(), now);
    if (before != null
        && before.reign == now.reign
        && before.restore == now.restore
        && before.revert.equals(now.revert)
        && before.changes == now.changes
        && !before.token.equals(now.token)) {
      violated.accept(
          "inode " + file.getInode(),
          "P26 looks unchanged after a write to its segment " + segment.getInode());
    }
  }
}
