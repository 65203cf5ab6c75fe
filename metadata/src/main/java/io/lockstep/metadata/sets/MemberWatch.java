package io.lockstep.metadata.sets;

import io.lockstep.core.Member;

/**
 * Tracks what the master hears from one member: heartbeats, adopted epochs and failures. None of it
 * is logged. Confined to its {@link ReplicaSetController}.
 */
final class MemberWatch {
  private final ControllerTimes times;
  // 0 = not heard since this master leads.
  private long incarnation;
  private long firstHeardNs;
  private boolean heard;
  private long heardNs;
  private long adoptedEpoch;
  private long adoptedIncarnation;
  private long sentEpoch;
  private boolean sentHeal;
  private long sentNs;
  private boolean healConfirmed;
  private int failures;
  private long failedNs;
  private boolean heardSinceFailure;
  private int adoptFailures;

  MemberWatch(ControllerTimes times) {
    this.times = times;
  }

  long incarnation() {
    return incarnation;
  }

  void onHeard(long newIncarnation, long epoch, long nowNs) {
    if (newIncarnation != incarnation) {
      incarnation = newIncarnation;
      firstHeardNs = nowNs;
      adoptedEpoch = 0;
      sentEpoch = 0;
      healConfirmed = false;
      adoptFailures = 0;
    }
    heard = true;
    heardNs = nowNs;
    heardSinceFailure = true;
    if (epoch > 0) {
      onAdopted(newIncarnation, epoch);
    }
  }

  /** The master itself was stopped: a member that was alive before counts as alive now. */
  void onStalled(long sinceNs, long nowNs) {
    if (isHeard(sinceNs)) {
      heardNs = nowNs;
    }
  }

  /** Whether its daemon is alive, no matter in which incarnation. */
  boolean isHeard(long nowNs) {
    return heard && nowNs - heardNs <= times.heardNs();
  }

  /** How long its daemon has been silent to a master that leads since {@code startNs}. */
  long silenceNs(long startNs, long nowNs) {
    return nowNs - (heard ? heardNs : startNs);
  }

  /** Whether its daemon is alive in the incarnation that the log names. */
  boolean isHeardAs(Member member, long nowNs) {
    return isHeard(nowNs) && incarnation == member.incarnation();
  }

  /** Whether it was heard since the present run of the other member was first heard. */
  boolean hasOutlived(MemberWatch other) {
    return heardNs - other.firstHeardNs >= 0;
  }

  /** Whether its daemon is alive in a newer incarnation than the log names. */
  boolean isRestarted(Member member, long nowNs) {
    return isHeard(nowNs) && Long.compareUnsigned(incarnation, member.incarnation()) > 0;
  }

  void onAdopted(long byIncarnation, long epoch) {
    if (byIncarnation == incarnation) {
      adoptedEpoch = Math.max(adoptedEpoch, epoch);
      adoptedIncarnation = byIncarnation;
      adoptFailures = 0;
    }
  }

  boolean hasAdopted(long epoch) {
    return adoptedIncarnation == incarnation && adoptedEpoch >= epoch;
  }

  void onAdoptFailed() {
    adoptFailures++;
  }

  int adoptFailures() {
    return adoptFailures;
  }

  /** Whether to send this epoch now, for the first time or again. If so, the time is noted. */
  boolean trySend(long epoch, boolean heal, long nowNs) {
    if (sentEpoch == epoch && sentHeal == heal && nowNs - sentNs < times.resendNs()) {
      return false;
    }
    sentEpoch = epoch;
    sentHeal = heal;
    sentNs = nowNs;
    return true;
  }

  void onConfigChanged() {
    sentEpoch = 0;
    healConfirmed = false;
    adoptFailures = 0;
  }

  void onHealConfirmed() {
    healConfirmed = true;
  }

  boolean isHealConfirmed() {
    return healConfirmed;
  }

  /** The member was logged ERR. Unless its daemon restarts, it must wait before it returns. */
  void onFailed(long nowNs) {
    if (failures > 0 && nowNs - failedNs > 2 * times.returnMaxNs()) {
      failures = 0;
    }
    failures++;
    failedNs = nowNs;
    heardSinceFailure = false;
  }

  /** Whether an ERR member may return: at once after a restart, else after a growing pause. */
  boolean mayReturn(Member member, long nowNs) {
    if (isRestarted(member, nowNs)) {
      return true;
    }
    if (!isHeardAs(member, nowNs) || !heardSinceFailure) {
      return false;
    }
    int doubled = Math.clamp(failures - 1, 0, 16);
    long pauseNs = Math.min(times.returnMaxNs(), times.returnNs() << doubled);
    return failures == 0 || nowNs - failedNs >= pauseNs;
  }
}
