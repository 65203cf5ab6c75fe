package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.lockd.lease.LeaseRules;
import io.lockstep.lockd.server.LockdServer;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** lockd has room for a few leases only. As in production, mounts keep fewer than that idle. */
class LeaseLimitTest extends ReadersCase {
  private static final int LEASES_MAX = 4;

  private static LeaseLimits small(LeaseLimits usual) {
    return new LeaseLimits(
        usual.graceNs(),
        usual.recallPauseNs(),
        usual.recallPauseMaxNs(),
        usual.recallLimitNs(),
        usual.settlePauseNs(),
        usual.settlePauseMaxNs(),
        usual.endedKeptNs(),
        usual.endedMax(),
        usual.waitersPerInodeMax(),
        LEASES_MAX / 4,
        LEASES_MAX,
        usual.condemnedMax());
  }

  @Test
  void programsWaitAtTheLimitAndDoNotFail() {
    variants =
        variants.withLockd(
            (agent, times) ->
                new LockdServer(
                    agent, times, small(LeaseLimits.of(times)), () -> LeaseRules.PRODUCTION));
    tamperReply =
        reply ->
            reply.hasRenewSession()
                ? reply.toBuilder()
                    .setRenewSession(reply.getRenewSession().toBuilder().setLeaseBudget(2))
                    .build()
                : reply;
    start();
    long startNs = cluster.time().nowNs();
    Files files = reader.vfs().files();
    for (int i = 0; i < 8 * LEASES_MAX; i++) {
      String name = "f" + i;
      on(
          reader,
          () -> {
            long handle =
                files.create(ROOT, root, BehindCase.name(name), 0644, OpenMode.READ_WRITE).handle();
            files.write(handle, 0, ByteBuffer.allocate(100), true);
            files.flush(handle);
            files.release(handle);
            return name;
          });
    }
    assertThat(cluster.time().nowNs() - startNs)
        .as("simulated time in which the limit held the program up")
        .isGreaterThan(TimeUnit.SECONDS.toNanos(5));
  }
}
