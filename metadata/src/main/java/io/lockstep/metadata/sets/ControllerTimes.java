package io.lockstep.metadata.sets;

/**
 * The times of a {@link ReplicaSetController}. Immutable.
 *
 * @param heardNs a daemon counts as alive if its last heartbeat is no older than this
 * @param gatherNs how long a closed set waits for all of its RW members before it settles with
 *     enough of them
 * @param returnNs how long a member that failed, but whose daemon did not restart, stays ERR;
 *     doubled each time
 * @param returnMaxNs the longest such time
 * @param resendNs an unanswered AdoptConfig is sent again after this time
 * @param stampNs between two stamps (P30)
 */
public record ControllerTimes(
    long heardNs, long gatherNs, long returnNs, long returnMaxNs, long resendNs, long stampNs) {
  private static final long SECOND_NS = 1_000_000_000L;

  public static final ControllerTimes DEFAULT =
      new ControllerTimes(3 * SECOND_NS, 5 * SECOND_NS, 2 * SECOND_NS, 60 * SECOND_NS, SECOND_NS);

  public ControllerTimes(
      long heardNs, long gatherNs, long returnNs, long returnMaxNs, long resendNs) {
    this(heardNs, gatherNs, returnNs, returnMaxNs, resendNs, 2 * SECOND_NS);
  }

  public ControllerTimes withStampNs(long periodNs) {
    return new ControllerTimes(heardNs, gatherNs, returnNs, returnMaxNs, resendNs, periodNs);
  }

  /** A member that its set needs for writes counts as slow until it was silent for so long (P8). */
  long patienceNs() {
    return 4 * heardNs;
  }
}
