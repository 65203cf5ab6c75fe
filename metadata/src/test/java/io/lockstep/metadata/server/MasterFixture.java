package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.sets.ControllerTimes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A master on Ratis, RocksDB and real threads, for the tests of its directory. All other tests use
 * {@link VirtualMaster}. No daemon or session expires here, however slow the machine is.
 */
final class MasterFixture extends MasterRig implements AutoCloseable {
  private static final long HOUR_NS = TimeUnit.HOURS.toNanos(1);
  private static final ControllerTimes PATIENT =
      new ControllerTimes(
          HOUR_NS,
          CONTROLLER_TIMES.gatherNs(),
          CONTROLLER_TIMES.returnNs(),
          CONTROLLER_TIMES.returnMaxNs(),
          CONTROLLER_TIMES.resendNs());

  final AtomicReference<Throwable> failure = new AtomicReference<>();

  private final ScheduledExecutorService heart =
      Executors.newSingleThreadScheduledExecutor(
          task -> DaemonThreads.unstarted("fake-daemons", task));

  MasterFixture(Path directory, int daemonCount) throws Exception {
    this(MetadataServerOptions.single(directory, 0, "test"), daemonCount);
  }

  /** The times of the options are not used. */
  MasterFixture(MetadataServerOptions options, int daemonCount) throws Exception {
    super(daemonCount);
    server =
        new MetadataServer(
            options.withTimes(TIMES, PATIENT),
            network,
            lockd,
            SystemClock.INSTANCE,
            (what, cause) -> {
              cause.printStackTrace();
              failure.compareAndSet(null, cause);
            });
    start();
    heart.scheduleWithFixedDelay(this::beat, 0, BEAT_NS, TimeUnit.NANOSECONDS);
  }

  @Override
  void until(String what, Callable<Boolean> condition) {
    Await.until(what, condition);
  }

  @Override
  <T> T result(CompletableFuture<T> future) {
    return Await.join(future);
  }

  @Override
  public void close() throws IOException {
    heart.shutdownNow();
    server.close();
    assertThat(failure.get()).isNull();
  }
}
