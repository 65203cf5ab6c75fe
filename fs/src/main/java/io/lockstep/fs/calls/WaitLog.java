package io.lockstep.fs.calls;

import io.lockstep.core.Clock;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs what the calls of a mount wait for: after 3 s, then once a minute, and at the end. Confined
 * to the thread that calls it.
 */
public final class WaitLog {
  private static final Logger LOG = LoggerFactory.getLogger(WaitLog.class);
  private static final long FIRST_NS = TimeUnit.SECONDS.toNanos(3);
  private static final long AGAIN_NS = TimeUnit.MINUTES.toNanos(1);

  private final Clock clock;
  private @Nullable Waiting logged;
  private long loggedNs;

  public WaitLog(Clock clock) {
    this.clock = clock;
  }

  public void onTick(Optional<Waiting> waiting) {
    long nowNs = clock.nowNs();
    Waiting now = waiting.orElse(null);
    if (now == null) {
      if (logged != null) {
        LOG.info("no call waits for {} any more", logged.what().text());
      }
      logged = null;
      return;
    }
    long waitedNs = nowNs - now.sinceNs();
    boolean due = logged == null || logged.what() != now.what() || nowNs - loggedNs >= AGAIN_NS;
    if (due && waitedNs >= FIRST_NS) {
      logged = now;
      loggedNs = nowNs;
      LOG.warn(
          "waiting for {} since {} ({} s), calls: {}",
          now.what().text(),
          Instant.ofEpochSecond(TimeUnit.NANOSECONDS.toSeconds(clock.wallTimeNs() - waitedNs)),
          TimeUnit.NANOSECONDS.toSeconds(waitedNs),
          now.calls());
    }
  }
}
