package io.lockstep.metadata.server.sets;

import io.lockstep.core.Member;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;

/**
 * Adds up the room that one replica of a volume takes, from what the daemons have measured and sent
 * with their heartbeats. Of each set it takes the largest replica in step. Confined to the master
 * agent.
 */
public final class TakenSpace {
  private static final long UNKNOWN = -1;

  private final Daemons daemons;

  public TakenSpace(Daemons daemons) {
    this.daemons = daemons;
  }

  public List<VolumeRow> addTo(List<VolumeRow> volumes) {
    return volumes.stream().map(this::addTo).toList();
  }

  /** Adds nothing unless each set has been measured. */
  public VolumeRow addTo(VolumeRow volume) {
    long sum = 0;
    for (SetConfigMessage set : volume.getSetsList()) {
      long bytes =
          Catalogue.config(set).readers().stream()
              .mapToLong(member -> bytes(member, set.getSet()))
              .max()
              .orElse(UNKNOWN);
      if (bytes == UNKNOWN) {
        return volume;
      }
      sum += bytes;
    }
    return volume.toBuilder().setTakenBytes(sum).build();
  }

  /** A replica without objects needs no measuring. */
  private long bytes(Member member, long set) {
    Daemon daemon = daemons.get(member.daemon());
    ReplicaRow row = daemon == null ? null : daemon.replica(set);
    return row != null && (row.hasAllocatedBytes() || row.getObjects() == 0)
        ? row.getAllocatedBytes()
        : UNKNOWN;
  }
}
