package io.lockstep.core;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.TimeUnit;

/**
 * The machine's clock, corrected so that it also advances while the machine is suspended (P13).
 *
 * <p>{@code System.nanoTime} stops during a suspend, so a mount could wake up and believe in a
 * lease that has ended. This class therefore compares it with the wall clock. If their difference
 * changes by more than {@value #STEP_MS} ms, it reads the time since boot, suspends included, from
 * {@code /proc/uptime}, and from then on adds the time that {@code nanoTime} missed. If the wall
 * clock was only set, nothing is added. Without {@code /proc/uptime} this clock stops during a
 * suspend; the fence on the members (I1) holds all the same.
 *
 * <p>Guarded by its own lock.
 */
public final class SystemClock implements Clock {
  public static final SystemClock INSTANCE =
      new SystemClock(
          new Sources() {
            @Override
            public long monotonicNs() {
              return System.nanoTime();
            }

            @Override
            public long wallMs() {
              return System.currentTimeMillis();
            }

            @Override
            public long uptimeNs() {
              return readUptimeNs();
            }
          });

  static final long STEP_MS = 50;

  /** {@code /proc/uptime} counts hundredths of a second. */
  private static final long UPTIME_GRAIN_NS = TimeUnit.MILLISECONDS.toNanos(10);

  private static final long UNKNOWN = -1;

  /** The clocks of the machine. */
  interface Sources {
    /** Stops while the machine is suspended. */
    long monotonicNs();

    long wallMs();

    /** Time since boot, suspends included; negative if it is not known. */
    long uptimeNs();
  }

  private final Sources sources;
  private final Object lock = new Object();

  /** Uptime minus monotonic clock when this object was made. */
  private final long baseNs;

  private final boolean isUptimeKnown;

  /** Wall clock minus monotonic clock at the last check. */
  private volatile long wallDifferenceMs;

  /** The suspended time that the monotonic clock missed; never falls. */
  private volatile long suspendedNs;

  @GuardedBy("lock")
  private long checks;

  SystemClock(Sources sources) {
    this.sources = sources;
    long uptime = sources.uptimeNs();
    long monotonic = sources.monotonicNs();
    this.isUptimeKnown = uptime >= 0;
    this.baseNs = uptime - monotonic;
    this.wallDifferenceMs = sources.wallMs() - TimeUnit.NANOSECONDS.toMillis(monotonic);
  }

  @Override
  public long nowNs() {
    long monotonic = sources.monotonicNs();
    long difference = sources.wallMs() - TimeUnit.NANOSECONDS.toMillis(monotonic);
    if (isUptimeKnown && Math.abs(difference - wallDifferenceMs) > STEP_MS) {
      onWallStep(difference);
    }
    return monotonic + suspendedNs;
  }

  private void onWallStep(long difference) {
    synchronized (lock) {
      // In this order and rounded up: a lease may seem older than it is, never younger.
      long monotonic = sources.monotonicNs();
      long uptime = sources.uptimeNs();
      long missed = uptime - monotonic - baseNs;
      if (uptime >= 0 && missed > suspendedNs + 2 * UPTIME_GRAIN_NS) {
        suspendedNs = missed + UPTIME_GRAIN_NS;
      }
      wallDifferenceMs = difference;
      checks++;
    }
  }

  /** How often the wall clock moved. */
  long checks() {
    synchronized (lock) {
      return checks;
    }
  }

  private static long readUptimeNs() {
    try {
      String text = Files.readString(Path.of("/proc/uptime"), StandardCharsets.US_ASCII);
      double seconds = Double.parseDouble(text.substring(0, text.indexOf(' ')));
      return (long) (seconds * 1e9);
    } catch (IOException | RuntimeException _) {
      return UNKNOWN; // Not Linux, or not our /proc.
    }
  }

  @Override
  public long wallTimeNs() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1_000_000_000L + now.getNano();
  }
}
