package io.lockstep.metadata.placement;

import io.lockstep.core.DiskClass;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.sets.PlacementRules.Place;

/**
 * A replica set with what its volume asks of it. Immutable.
 *
 * @param replicas how many members the volume wants
 * @param pinned a clone or a revert copies on the members, so they should stay
 * @param diskClass of the disks that the volume wants; empty = any
 */
public record PlacedSet(SetConfig config, int replicas, boolean pinned, String diskClass) {
  /** On any disks. */
  public PlacedSet(SetConfig config, int replicas, boolean pinned) {
    this(config, replicas, pinned, "");
  }

  /** Whether the daemon's disk has the class that the volume wants. */
  public boolean belongsOn(Place place) {
    return DiskClass.admits(diskClass, place.diskClass());
  }

  public long id() {
    return config.set();
  }
}
