package io.lockstep.metadata.placement;

import io.lockstep.core.SetConfig;

/**
 * A replica set with what its volume asks of it. Immutable.
 *
 * @param replicas how many members the volume wants
 * @param pinned a clone or a revert copies on the members, so they should stay
 */
public record PlacedSet(SetConfig config, int replicas, boolean pinned) {
  public long id() {
    return config.set();
  }
}
