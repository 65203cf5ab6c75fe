package io.lockstep.wire;

/**
 * A mount may have several connections to one storage daemon, so that small calls can pass a
 * stream. Each is a <i>lane</i>, which {@link Peer#lane} gives. Calls keep their order only within
 * a lane.
 */
public final class Lanes {
  public static final int COUNT = 4;

  /** The last lane is only for {@link Peer#tryServeHere}. Any call may take those before it. */
  public static final int LENT = COUNT - 1;

  private Lanes() {}

  /**
   * The session that a lane announces in its hello. A storage daemon uses that number only to order
   * connections (P11) and to share its queues, so daemons of every version keep the lanes apart.
   */
  public static long session(long session, int lane) {
    return session == 0 ? 0 : session ^ Long.reverse(lane);
  }

  /** A number that is the same for the sessions that all lanes of one mount announce. */
  public static long client(long announced) {
    return announced & ~Long.reverse(COUNT - 1);
  }
}
