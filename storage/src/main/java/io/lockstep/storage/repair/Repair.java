package io.lockstep.storage.repair;

import io.lockstep.core.Token;

/**
 * One try to make a copy equal to a source. Immutable.
 *
 * @param task tells it from other tries of its kind and epoch
 * @param epoch at which it began; another epoch ends it
 * @param seal the token that keeps writers away meanwhile; none for a heal
 */
public record Repair(Kind kind, long task, long epoch, Token seal) {
  /** Why a copy is repaired. */
  public enum Kind {
    /** A member catches up, while mounts go on writing (P10). */
    HEAL,
    /** The master makes sealed copies equal (P1), or has a missing one fetched (I14). */
    SETTLE,
    /** An object becomes a copy of another one, for a snapshot or a clone (P16). */
    COPY
  }

  /** What a repair wants to do to the local copy. */
  public enum Step {
    /** Takes the copy, and marks it as half repaired. */
    BEGIN,
    /** Compares, writes, reuses or syncs bytes. */
    WORK,
    /** Declares the copy equal to its source. */
    FINISH,
    /** Declares the copy whole as it is, because no better one is left. */
    KEEP,
    /** Frees the copy after a failure. */
    ABANDON,
    /** Lets the member get in step without a whole copy. */
    GIVE_UP,
    /** Deletes what the source has deleted. */
    DELETE,
    /** Puts aside what the source has deleted and forgotten. */
    DISCARD,
    /** Donates blocks to a relative that is being healed. */
    DONATE
  }

  public boolean isHeal() {
    return kind == Kind.HEAL;
  }

  /** Whether this token belongs to a lease that was granted after the seal. */
  boolean isOvertakenBy(Token token) {
    return !isHeal() && seal.isOlderThan(token);
  }
}
