package io.lockstep.replication.session;

import io.lockstep.core.Check;
import io.lockstep.core.Limits;
import java.util.concurrent.TimeUnit;

/**
 * The settings of a mount for its buffer and its leases. Immutable.
 *
 * @param writeback false: every write returns only when each RW member has received it
 * @param leaseIdleNs a lease without owners is released after this
 * @param flushAgeNs buffered bytes are sent after this at the latest
 * @param postOpQuietNs dirty marks of a file are cleared when it was not written for this long
 * @param postOpAgeMaxNs dirty marks are cleared after this, even if the file is still written
 * @param bufferBytesMax bytes buffered or in flight, of all files together
 * @param flushesInFlightMax write requests in flight to one replica set; 8 small ones count as one
 * @param drainNs after a recall, waiting operations of this mount may start for at most this long
 * @param keepsLeases whether the shared lease of a file that is only read outlasts {@code
 *     leaseIdleNs} (P20)
 */
public record ReplicationOptions(
    boolean writeback,
    long leaseIdleNs,
    long flushAgeNs,
    long postOpQuietNs,
    long postOpAgeMaxNs,
    long bufferBytesMax,
    int flushesInFlightMax,
    long drainNs,
    boolean keepsLeases) {
  public static final ReplicationOptions DEFAULT =
      new ReplicationOptions(
          true,
          TimeUnit.SECONDS.toNanos(5),
          TimeUnit.MILLISECONDS.toNanos(50),
          TimeUnit.SECONDS.toNanos(1),
          TimeUnit.SECONDS.toNanos(10),
          Limits.BUFFER_BYTES,
          16,
          TimeUnit.SECONDS.toNanos(1),
          true);

  public ReplicationOptions {
    Check.that(leaseIdleNs > 0 && flushAgeNs > 0, "lease idle and flush age must be positive");
    Check.that(
        bufferBytesMax >= 2L * Limits.PAYLOAD_BYTES_MAX,
        "the buffer of %d bytes holds fewer than two requests",
        bufferBytesMax);
    Check.that(flushesInFlightMax > 0, "no flush may be in flight");
  }

  /** Options under which every idle lease is released. */
  public ReplicationOptions(
      boolean writeback,
      long leaseIdleNs,
      long flushAgeNs,
      long postOpQuietNs,
      long postOpAgeMaxNs,
      long bufferBytesMax,
      int flushesInFlightMax,
      long drainNs) {
    this(
        writeback,
        leaseIdleNs,
        flushAgeNs,
        postOpQuietNs,
        postOpAgeMaxNs,
        bufferBytesMax,
        flushesInFlightMax,
        drainNs,
        false);
  }

  public ReplicationOptions withWriteback(boolean on) {
    return new ReplicationOptions(
        on,
        leaseIdleNs,
        flushAgeNs,
        postOpQuietNs,
        postOpAgeMaxNs,
        bufferBytesMax,
        flushesInFlightMax,
        drainNs,
        keepsLeases);
  }

  /** Every lease is released after this time without use, also that of a reader. */
  public ReplicationOptions withLeaseIdleNs(long idleNs) {
    return new ReplicationOptions(
        writeback,
        idleNs,
        flushAgeNs,
        postOpQuietNs,
        postOpAgeMaxNs,
        bufferBytesMax,
        flushesInFlightMax,
        drainNs);
  }
}
