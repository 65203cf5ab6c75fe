package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a storage daemon is excused for a missing answer, because it serves a crowd
 * (P46). Not every mount hears that itself, and one report would make all mounts send their writes
 * again. Confined to the master agent.
 */
final class OverloadGrace {
  /** Shorter than a mount waits before it reports, so that a frozen daemon is never excused. */
  private static final long RECENT_NS = TimeUnit.SECONDS.toNanos(3);

  /** The mounts that still report after so long may really not reach the daemon. */
  private static final long EXCUSED_MAX_NS = TimeUnit.SECONDS.toNanos(60);

  /** Without a report for so long, no mount has waited all the time. */
  private static final long CALM_NS = TimeUnit.SECONDS.toNanos(10);

  private @Nullable Long crowdedNs;
  private @Nullable Long reportedNs;
  private long firstReportNs;

  void onHeartbeat(boolean crowded, long nowNs) {
    if (crowded) {
      crowdedNs = nowNs;
    }
  }

  /** A mount reports the daemon. That closes the connection of a mount whose frame has stalled. */
  boolean tryExcuse(ErrorCode code, long nowNs) {
    if (code != ErrorCode.TIMED_OUT && code != ErrorCode.DISCONNECTED) {
      return false;
    }
    if (reportedNs == null || nowNs - reportedNs >= CALM_NS) {
      firstReportNs = nowNs;
    }
    reportedNs = nowNs;
    return crowdedNs != null
        && nowNs - crowdedNs < RECENT_NS
        && nowNs - firstReportNs < EXCUSED_MAX_NS;
  }
}
