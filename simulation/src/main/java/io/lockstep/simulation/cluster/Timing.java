package io.lockstep.simulation.cluster;

import io.lockstep.core.Times;
import io.lockstep.metadata.sets.ControllerTimes;
import io.lockstep.replication.session.ReplicationOptions;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * The timeouts and delays of a simulated cluster. No promise may depend on them. Immutable.
 *
 * @param servers those of masters and storage daemons
 * @param stampNs between two stamps (P30)
 */
public record Timing(Times servers, ReplicationOptions mounts, long stampNs) {
  public static final Timing USUAL = new Timing(Times.DEFAULT, ReplicationOptions.DEFAULT);

  public Timing(Times servers, ReplicationOptions mounts) {
    this(servers, mounts, ControllerTimes.DEFAULT.stampNs());
  }

  /** With stamps as often as in production. */
  public Timing withStamps() {
    return new Timing(servers, mounts, ControllerTimes.DEFAULT.stampNs());
  }

  /** The life of a session stays: all processes must agree on it (P13). */
  public static Timing any(RandomGenerator random) {
    return new Timing(
        new Times(
            /* memberCallNs= */ anyNs(random, 1_000, 4_000, 8_000),
            USUAL.servers.renewalNs(),
            USUAL.servers.leaseLifeNs(),
            USUAL.servers.graceNs(),
            /* operationNs= */ anyNs(random, 5_000, 30_000)),
        new ReplicationOptions(
            /* writeback= */ random.nextInt(3) > 0,
            /* leaseIdleNs= */ anyNs(random, 20, 500, 5_000),
            /* flushAgeNs= */ anyNs(random, 1, 50, 1_000),
            /* postOpQuietNs= */ anyNs(random, 10, 100, 3_000),
            /* postOpAgeMaxNs= */ anyNs(random, 200, 10_000),
            USUAL.mounts.bufferBytesMax(),
            /* flushesInFlightMax= */ random.nextBoolean() ? 1 : USUAL.mounts.flushesInFlightMax(),
            USUAL.mounts.drainNs(),
            /* keepsLeases= */ random.nextBoolean()));
  }

  private static long anyNs(RandomGenerator random, int... choicesMs) {
    return TimeUnit.MILLISECONDS.toNanos(choicesMs[random.nextInt(choicesMs.length)]);
  }
}
