package io.lockstep.csi.controller;

import io.grpc.StatusException;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.csi.claim.ClaimNames;
import io.lockstep.csi.claim.SnapshotHandle;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.csi.cluster.ClusterLogin;
import io.lockstep.csi.cluster.VolumeClient;
import io.lockstep.csi.rpc.KeyedCallQueue;
import io.lockstep.tools.UserError;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the clones that Kubernetes has forgotten, with their bridges. Its provisioner remembers
 * unfinished claims only in memory.
 *
 * <p>{@link NewVolume} deletes the bridge before it answers. So Kubernetes has never heard of a
 * clone whose bridge exists, and no pod has written to it. If the claim is still wanted, the next
 * call clones it again.
 *
 * <p>{@link #sweep} is confined to the controller's upkeep thread.
 */
public final class AbandonedClones {
  /** Between sweeps. Kubernetes repeats an unfinished call at least every five minutes. */
  public static final Duration PAUSE = Duration.ofMinutes(30);

  private static final Logger LOG = LoggerFactory.getLogger(AbandonedClones.class);
  private static final String PREFIX = ClaimNames.bridgeTo("");

  private record Bridge(SnapshotHandle handle, long createdMs) {
    String target() {
      return handle.name().substring(PREFIX.length());
    }
  }

  private final ClusterLogin login;
  private final KeyedCallQueue turns;
  private Set<Bridge> idleBefore = Set.of();

  public AbandonedClones(ClusterLogin login, KeyedCallQueue turns) {
    this.login = login;
    this.turns = turns;
  }

  /** Deletes what was already waiting for Kubernetes at the sweep before. */
  public void sweep() throws StatusException, Outcome, UserError, IOException {
    Set<Bridge> idle = new HashSet<>();
    try (VolumeClient cluster = login.connect()) {
      for (VolumeRow origin : cluster.ownVolumesThatMayHave(PREFIX)) {
        for (Bridge bridge : bridges(cluster, origin)) {
          if (cloneOf(cluster, origin, bridge).map(VolumeClient::isLive).orElse(true)) {
            idle.add(bridge);
            maybeDelete(cluster, origin, bridge);
          }
        }
      }
    }
    idleBefore = idle;
  }

  private void maybeDelete(VolumeClient cluster, VolumeRow origin, Bridge bridge)
      throws UserError, IOException {
    try {
      if (idleBefore.contains(bridge)) {
        delete(cluster, origin, bridge);
      }
    } catch (StatusException | Outcome e) {
      LOG.warn("the abandoned clone {} stays for now: {}", bridge.target(), e.getMessage());
    }
  }

  /**
   * For a volume that is about to be deleted: without its bridges, nothing would mark its clones.
   */
  void deleteAllOf(VolumeClient cluster, VolumeRow origin)
      throws StatusException, Outcome, UserError, IOException {
    for (Bridge bridge : bridges(cluster, origin)) {
      delete(cluster, origin, bridge);
    }
  }

  /** A restore of the metadata may bring back the bridge of a clone in use, but not as ready. */
  private static List<Bridge> bridges(VolumeClient cluster, VolumeRow origin) throws Outcome {
    VolumeHandle volume = VolumeHandle.of(origin);
    return cluster.snapshots(volume).stream()
        .filter(row -> row.getName().startsWith(PREFIX) && VolumeClient.isReady(row))
        .map(row -> new Bridge(new SnapshotHandle(volume, row.getName()), row.getCreatedMs()))
        .toList();
  }

  /** A late request may have made the bridge again, after its clone was handed out. */
  private static Optional<VolumeRow> cloneOf(VolumeClient cluster, VolumeRow origin, Bridge bridge)
      throws Outcome {
    SnapshotHandle ofStatic =
        new SnapshotHandle(new VolumeHandle(origin.getName(), 0), bridge.handle.name());
    Set<String> sources = Set.of(bridge.handle.toString(), ofStatic.toString());
    try {
      return cluster
          .named(bridge.target())
          .filter(row -> cluster.owns(row) && !VolumeClient.isDeleted(row))
          .filter(row -> sources.contains(row.getOptions().getSource()))
          .filter(row -> row.getCreatedMs() >= bridge.createdMs);
    } catch (Outcome e) {
      if (e.code() == ErrorCode.ACCESS_DENIED) {
        return Optional.empty();
      }
      throw e;
    }
  }

  private void delete(VolumeClient cluster, VolumeRow origin, Bridge bridge)
      throws StatusException, Outcome, UserError, IOException {
    turns.run(
        bridge.target(),
        () -> {
          Optional<VolumeRow> clone = cloneOf(cluster, origin, bridge);
          // A call may have finished the clone before this turn.
          if (bridges(cluster, origin).contains(bridge)) {
            if (clone.isPresent()) {
              deleteClone(cluster, origin, clone.get());
            }
            cluster.deleteSnapshot(bridge.handle);
          }
          return bridge;
        });
  }

  private static void deleteClone(VolumeClient cluster, VolumeRow origin, VolumeRow clone)
      throws Outcome {
    if (!VolumeClient.isLive(clone)) {
      throw new Outcome(
          ErrorCode.RESOURCE_BUSY,
          "volume " + origin.getName() + " is being cloned into " + clone.getName());
    }
    cluster.delete(clone);
    LOG.info("deleted the clone {}, which Kubernetes has not asked for again", clone.getName());
  }
}
