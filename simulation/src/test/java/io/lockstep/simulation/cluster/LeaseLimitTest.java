package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.lockd.lease.LeaseRules;
import io.lockstep.lockd.server.LockdServer;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** lockd has room for a few leases only. As in production, mounts keep fewer than that idle. */
class LeaseLimitTest extends ReadersCase {
  private static final int LEASES_MAX = 4;

  private final Logger logger =
      (Logger) LoggerFactory.getLogger("io.lockstep.lockd.server.AdminService");
  private final ListAppender<ILoggingEvent> warnings = new ListAppender<>();

  @BeforeEach
  void listen() {
    warnings.start();
    logger.addAppender(warnings);
    logger.setLevel(Level.WARN);
  }

  @AfterEach
  void stopListening() {
    logger.setLevel(null);
    logger.detachAppender(warnings);
  }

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
        variants.withLockd((agent, times) ->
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
    assertThat(warnings.list).anyMatch(line -> line.getMessage().contains("raise -Xmx"));
  }
}
