package io.lockstep.replication.leases;

import io.lockstep.replication.eagerlock.Mode;
import java.util.concurrent.TimeUnit;

/**
 * Lets a reader reach the end of a file to which another mount keeps appending (P20). If the lease
 * went back after each read, the next read would always find new bytes. So after some such turns in
 * a row, the reader answers one recall late. The writer then waits a quarter of what the reader has
 * waited in these turns. Confined to the replication agent.
 */
final class CatchUp {
  private static final int TURNS = 16;
  private static final int WAIT_SHARE = 4;
  private static final long HOLD_MAX_NS = TimeUnit.MILLISECONDS.toNanos(250);

  private long size;
  private int turns;
  private long askedNs;
  private long waitedNs;

  /** The lease that is held longer; 0 = none. */
  private long lease;

  private long holdNs;
  private long untilNs;

  /** Decides before the grant, because the recall may overtake it. */
  void onAsked(long asked, Mode mode, long nowNs) {
    askedNs = nowNs;
    lease = mode == Mode.SHARED && turns >= TURNS ? asked : 0;
    holdNs = Math.min(waitedNs / WAIT_SHARE, HOLD_MAX_NS);
    untilNs = nowNs + holdNs;
  }

  void onGranted(Mode mode, long grantedSize, long nowNs) {
    boolean behind = mode == Mode.SHARED && grantedSize > size && lease == 0;
    turns = behind ? turns + 1 : 0;
    waitedNs = behind ? waitedNs + nowNs - askedNs : 0;
    size = grantedSize;
    untilNs = nowNs + holdNs;
  }

  /** How long a recall of this lease has to wait. */
  long delayNs(long recalled, long nowNs) {
    return recalled == lease ? Math.max(0, untilNs - nowNs) : 0;
  }
}
