package io.lockstep.storage.server.disk;

import io.lockstep.core.Member;
import io.lockstep.core.RetryPause;
import io.lockstep.core.SetConfig;
import java.util.concurrent.TimeUnit;

/**
 * Knows whether a scrub has left a replica whole since the leader began to ask, so that other
 * members may leave (P23). A proof outlives epochs and leaders. It ends when the set gets other
 * members, or when no leader has asked for a while. Confined to the control agent.
 */
public final class ScrubProof {
  /** Stands for no members. */
  public static final long NONE = 0;

  private static final long KEPT_NS = TimeUnit.MINUTES.toNanos(10);

  /** A scrub may fail because another member is busy, or because a block is lost for good. */
  private final RetryPause retry =
      new RetryPause(TimeUnit.SECONDS.toNanos(5), TimeUnit.DAYS.toNanos(1));

  private long wantedFor = NONE;
  private long askedNs;
  private boolean whole;

  /** A number that changes whenever a member joins or leaves: no id is used twice. */
  public static long members(SetConfig config) {
    long newest = config.members().stream().mapToInt(Member::id).max().orElse(0);
    return newest << Byte.SIZE | config.members().size();
  }

  public void onAsked(SetConfig config, long nowNs) {
    if (!isWanted(config, nowNs)) {
      wantedFor = members(config);
      whole = false;
      retry.onDone();
    }
    askedNs = nowNs;
  }

  public boolean isWanted(SetConfig config, long nowNs) {
    return wantedFor == members(config) && nowNs - askedNs < KEPT_NS;
  }

  public boolean needsScrub(long nowNs) {
    return !whole && retry.isOver(nowNs);
  }

  /** A scrub has ended that began while the proof was wanted for these members. */
  public void onScrubbed(long members, boolean leftWhole, long nowNs) {
    if (members == wantedFor) {
      whole = leftWhole;
      retry.onRefused(nowNs);
    }
  }

  /** A read or a scrub has found a block that it could not repair. */
  public void onDamaged() {
    whole = false;
  }

  public boolean holds(SetConfig config, long nowNs) {
    return whole && isWanted(config, nowNs);
  }
}
