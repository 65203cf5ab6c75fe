package io.lockstep.metadata.sets;

import io.lockstep.core.Check;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetRecord;
import org.jspecify.annotations.Nullable;

/**
 * How far a replica set has come since a restore or fallback (P31). The phase is not stored: it
 * follows from the epochs in the set's record. A restore begins at {@link #SEARCHING}, and a
 * fallback at {@link #COMPARING}. Immutable.
 */
public enum RestorePhase {
  /** The set has had no restore or fallback, or the log does not know it. */
  NONE,
  /** The set is closed at epoch 0, while the master looks for its newest configuration. */
  SEARCHING,
  /** The same search after a change of min-replicas at feature level 1. It follows no move. */
  PINNED,
  /** The sources are logged, and the master compares their objects with its names. */
  COMPARING,
  /** The set has opened since. */
  DONE;

  public static RestorePhase of(@Nullable SetRecord set) {
    if (set == null) {
      return NONE;
    } else if (set.getConfig().getEpoch() == 0) {
      return SEARCHING;
    } else if (set.getConfig().getReopenedEpoch() >= set.getRestoredEpoch()) {
      return set.getRestoredEpoch() == 0 ? NONE : DONE;
    }
    return set.getConfig().getEpoch() < set.getRestoredEpoch() ? PINNED : COMPARING;
  }

  /** The phase of this set under another configuration. */
  public static RestorePhase of(@Nullable SetRecord set, SetConfigMessage config) {
    return set == null ? NONE : of(set.toBuilder().setConfig(config).build());
  }

  /** Whether the set has yet to open. Until then, the sizes of its files are in doubt. */
  public boolean isUnderWay() {
    return this != NONE && this != DONE;
  }

  /**
   * Stops a leader that is about to propose a change which skips a phase, goes back, or opens the
   * set too early. A master that executes the log checks nothing: it must take what any release has
   * logged.
   */
  public static void checkStep(@Nullable SetRecord set, ChangeSet change) {
    if (set != null && set.getConfig().getEpoch() == change.getExpectedEpoch()) {
      SetConfigMessage next = change.getConfig();
      RestorePhase from = of(set);
      RestorePhase to = of(set, next);
      boolean advances = from.isUnderWay() && to == (from == COMPARING ? DONE : COMPARING);
      boolean opensEarly = next.getOpen() && !set.getConfig().getOpen() && to.isUnderWay();
      Check.that((to == from || advances) && !opensEarly, "%s -> %s: %s", from, to, change);
    }
  }
}
