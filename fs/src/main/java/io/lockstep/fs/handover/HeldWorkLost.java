package io.lockstep.fs.handover;

import java.io.IOException;

/**
 * A process has died with changes that only it knew, so programs must not go on (P17). Immutable.
 */
public final class HeldWorkLost extends IOException {
  private static final long serialVersionUID = 1;

  private final transient Keeper keeper;

  HeldWorkLost(Keeper keeper) {
    super(
        "the mount ends, because its process has died with unsent changes (names=behind):"
            + " mount it again");
    this.keeper = keeper;
  }

  /** The keeper also kills the calling process. */
  public void endMount() {
    keeper.process().destroy();
  }
}
