package io.lockstep.simulation.large;

/** When the strike of a {@link LayoutRound} begins. */
enum LayoutTarget {
  /** Never, so no call may fail or be slow. */
  NONE,
  /** When a mount sends a chosen kind of request. */
  STEP,
  /** When one mount has just written all files, and others are about to use them. */
  CHANGE_OF_HANDS,
  /** When one mount has just written all files, and keeps them open to sync them. */
  OPEN_FILES;

  boolean isAtRest() {
    return this == CHANGE_OF_HANDS || this == OPEN_FILES;
  }
}
