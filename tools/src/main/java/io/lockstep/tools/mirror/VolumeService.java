package io.lockstep.tools.mirror;

import io.lockstep.core.AgentThread;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.client.MountRules;
import io.lockstep.mirror.MirrorWorker;
import io.lockstep.mirror.ServiceBudget;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.wire.netty.Credentials;
import java.security.SecureRandom;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One try to mirror a volume: a worker on a thread of its own, with a session at each site. It
 * lasts until either session ends. Confined to the thread of the service, but for {@code failure}.
 */
final class VolumeService {
  private static final long CHECKPOINT_NS = TimeUnit.SECONDS.toNanos(10);

  private final Site source;
  private final Site mirror;
  private final MirrorWorker worker;
  private final Thread thread;
  private volatile @Nullable Outcome failure;

  VolumeService(
      String volume,
      Source from,
      ClusterAddress own,
      ServiceBudget budget,
      AgentThread.FailureHandler onBug)
      throws UserError {
    Credentials secret = SecretFile.read(own.secretFile());
    source = new Site(from.masters(), from.credentials(), onBug);
    mirror = new Site(own.masters(), secret, onBug);
    MirrorWorker.Options options =
        new MirrorWorker.Options(
            volume,
            from.volume(),
            MountRecord.hostName(),
            (int) ProcessHandle.current().pid(),
            ReplicationOptions.DEFAULT,
            new MountRules() {},
            new SecureRandom(),
            CHECKPOINT_NS,
            budget);
    worker = new MirrorWorker(source.session(), mirror.session(), Threads.REAL, options);
    thread = DaemonThreads.start("mirror-" + volume, this::work);
  }

  private void work() {
    try (source;
        mirror) {
      worker.run();
    } catch (Outcome e) {
      failure = e;
    }
  }

  boolean hasEnded() {
    return !thread.isAlive();
  }

  /** Why it has ended; null if it was stopped, or the volume has stopped following. */
  @Nullable Outcome failure() {
    return failure;
  }

  /** Where the source's masters may be, the newest addresses first. */
  List<String> sourceMasters() {
    return source.session().masters();
  }

  void onRenewed(Source renewed) {
    source.renew(renewed.credentials());
  }

  void stop() {
    worker.stop();
  }

  void awaitEnd(long timeoutNs) throws InterruptedException {
    TimeUnit.NANOSECONDS.timedJoin(thread, timeoutNs);
  }
}
