package io.lockstep.simulation.disk;

/** What a bad disk, or the repair of its filesystem, does to a file without any error. */
public enum Damage {
  FLIPPED_BIT,
  ZEROED_PAGE,
  LOST_TAIL,
  LOST_FILE
}
