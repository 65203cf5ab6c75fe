package io.lockstep.metadata.store;

import java.io.IOException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Says that a part of a master's directory is damaged. One of several masters that fails with this
 * cause leaves a {@link DamageNotes note}, starts again, and mends that part. Immutable.
 */
public final class MasterDamage extends IOException {
  private static final long serialVersionUID = 1;

  /** What is damaged, in the order of mending. */
  public enum Part {
    /** The Raft log, the vote, or Ratis' list of masters. */
    LOG,
    /** The database or a checkpoint. */
    STATE
  }

  private final Part part;

  private MasterDamage(Part part, String text, @Nullable Throwable cause) {
    super(text, cause);
    this.part = part;
  }

  public static MasterDamage ofLog(String text, @Nullable Throwable cause) {
    return new MasterDamage(Part.LOG, text, cause);
  }

  public static MasterDamage ofState(String text, @Nullable Throwable cause) {
    return new MasterDamage(Part.STATE, text, cause);
  }

  /** Looks at a failure and all its causes. */
  public static Optional<MasterDamage> in(Throwable failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof MasterDamage damage) {
        return Optional.of(damage);
      }
    }
    return Optional.empty();
  }

  public Part part() {
    return part;
  }
}
