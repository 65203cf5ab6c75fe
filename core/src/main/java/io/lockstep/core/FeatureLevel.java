package io.lockstep.core;

/**
 * The feature levels. The level of a cluster says which log operations, fields and formats its
 * processes may write (P19). It rises only when all of them know the new one, and never falls.
 *
 * <p>Processes learn of a raise at different times. So they ask for the level before they write or
 * send something, and always read and serve all that they know. Immutable.
 */
public final class FeatureLevel {
  /** Of version 0.1, which reports no level. */
  public static final int FIRST = 1;

  /** Of version 0.2. */
  public static final int SECOND = 2;

  /** Of version 0.3. */
  public static final int THIRD = 3;

  /** Of version 0.4. */
  public static final int FOURTH = 4;

  /** Of version 0.5. */
  public static final int FIFTH = 5;

  /** Of version 0.6. */
  public static final int SIXTH = 6;

  /** Of version 0.7. */
  public static final int SEVENTH = 7;

  /** The highest level that this software knows. A new cluster begins at it. */
  public static final int HIGHEST = SEVENTH;

  /** The lowest level at which this software serves. It only migrates what is stored below. */
  public static final int OLDEST_SERVED = SIXTH;

  /** How a cluster below {@link #OLDEST_SERVED} gets there. */
  public static final String TWO_WAYS =
      "finish the upgrade with version 0.6; or unmount all volumes, start this version on all"
          + " machines, and run: lockstep cluster upgrade";

  private FeatureLevel() {}

  /** The level that a field stands for, which is 0 if its writer knew of no levels. */
  public static int of(int reported) {
    return Math.max(FIRST, reported);
  }

  /** Why this software does not use a cluster or directory below {@link #OLDEST_SERVED}. */
  public static String tooLow(String what, int level) {
    return "%s is at feature level %d, and this version serves only from level %d on; next: %s"
        .formatted(what, level, OLDEST_SERVED, TWO_WAYS);
  }

  /**
   * Fails if a leader reports a level that this software does not serve. Only the leader of an
   * older version does that: its handshake names no level, and it serves every newer client.
   */
  public static void checkServed(int reported) throws Outcome {
    if (reported < OLDEST_SERVED) {
      throw new Outcome(ErrorCode.WRONG_VERSION, tooLow("the cluster", of(reported)));
    }
  }

  /** What a process is told that knows less than the level of its cluster. */
  public static String refusal(int level, int known) {
    return "the cluster is at feature level "
        + level
        + ", and this version of lockstep knows only level "
        + known
        + ": use a newer lockstep";
  }
}
