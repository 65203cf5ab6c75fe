package io.lockstep.metadata.server.sets;

import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ForeignDaemonRow;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers the storage daemons that this master refused because they belong to another cluster.
 * While there are any, a master without volumes refuses to create one: its own directory was
 * probably lost and replaced by an empty one. A restart of the master forgets them. Confined to the
 * master agent.
 */
public final class ForeignDaemons {
  private static final Logger LOG = LoggerFactory.getLogger(ForeignDaemons.class);
  private static final int DAEMONS_MAX = 100;

  /** Refusals of one daemon are logged at number 1, 10, 100 and so on. */
  private static final int LOG_FACTOR = 10;

  /** The refusals of one daemon. Confined to the master agent. */
  private static final class Refused {
    private long cluster;
    private long refusals;
    private long loggedAt = 1;
    private long refusedNs;
  }

  private final long cluster;
  private final Map<UUID, Refused> daemons = new LinkedHashMap<>();

  /**
   * @param cluster the id of this master's cluster
   */
  public ForeignDaemons(long cluster) {
    this.cluster = cluster;
  }

  public void onRefused(UUID daemon, long foreign, long nowNs) {
    if (daemons.size() == DAEMONS_MAX && !daemons.containsKey(daemon)) {
      return;
    }
    Refused refused = daemons.computeIfAbsent(daemon, _ -> new Refused());
    refused.cluster = foreign;
    refused.refusedNs = nowNs;
    refused.refusals++;
    if (refused.refusals == refused.loggedAt) {
      refused.loggedAt *= LOG_FACTOR;
      LOG.warn(
          "storage daemon {} is refused: it belongs to cluster {}, this master to cluster {}"
              + " (refusals so far: {})",
          daemon,
          name(foreign),
          name(cluster),
          refused.refusals);
    }
  }

  /** Why a master without volumes must not create one; null if it may. */
  String objection() {
    if (daemons.isEmpty()) {
      return null;
    }
    Map.Entry<UUID, Refused> first = daemons.entrySet().iterator().next();
    return String.format(
        "this master is of cluster %s and has no volumes, but storage daemon %s belongs to cluster"
            + " %s: start the master of that cluster from its own directory, or restore a backup of"
            + " it; to begin a new cluster, stop that daemon and restart this master",
        name(cluster), first.getKey(), name(first.getValue().cluster));
  }

  /** The rows of the cluster status. */
  public List<ForeignDaemonRow> rows(long nowNs) {
    return daemons.entrySet().stream()
        .map(each ->
            ForeignDaemonRow.newBuilder()
                .setDaemon(Convert.message(each.getKey()))
                .setCluster(each.getValue().cluster)
                .setRefusals(each.getValue().refusals)
                .setRefusedMsAgo((nowNs - each.getValue().refusedNs) / 1_000_000)
                .build())
        .toList();
  }

  private static String name(long cluster) {
    return String.format(Locale.ROOT, "%016x", cluster);
  }
}
