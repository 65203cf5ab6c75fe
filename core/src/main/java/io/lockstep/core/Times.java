package io.lockstep.core;

import java.util.concurrent.TimeUnit;

/**
 * The time limits of docs/internals/protocol.md. Tests and the simulator pass shorter ones.
 * Immutable.
 *
 * @param memberCallNs a call to a storage daemon fails after this time
 * @param renewalNs the time between two renewals of a session
 * @param leaseLifeNs a session and its leases live this long after the last renewal
 * @param graceNs a new lockd waits at most this long for mounts to report their leases; includes
 *     the drift of clocks
 * @param operationNs an operation of an application fails with an errno after this time
 */
public record Times(
    long memberCallNs, long renewalNs, long leaseLifeNs, long graceNs, long operationNs) {
  public static final Times DEFAULT =
      new Times(
          TimeUnit.SECONDS.toNanos(4),
          TimeUnit.SECONDS.toNanos(1),
          TimeUnit.SECONDS.toNanos(10),
          TimeUnit.MILLISECONDS.toNanos(10_500),
          TimeUnit.SECONDS.toNanos(30));

  /**
   * How long a mount may rely on its leases after it sent a renewal: 5 % less than their life
   * (P13).
   */
  public long holderLifeNs() {
    return leaseLifeNs - leaseLifeNs / 20;
  }

  public Times withOperationNs(long value) {
    return new Times(memberCallNs, renewalNs, leaseLifeNs, graceNs, value);
  }
}
