package io.lockstep.tools.mirror;

import io.lockstep.core.AgentThread;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.Outcome;
import io.lockstep.mirror.ServiceBudget;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.MirrorSettings;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a worker running for each volume of this cluster that follows a source, unless the service
 * of another server has one. It keeps the certificate and the addresses of each source current in
 * the log. It stores nothing itself, and tries again after every failure. Confined to its thread,
 * but for {@link #close}.
 */
public final class MirrorService implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MirrorService.class);
  private static final long LOOK_NS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final long PAUSE_NS_MAX = TimeUnit.SECONDS.toNanos(15);
  private static final long RENEWAL_NS = TimeUnit.HOURS.toNanos(1);
  private static final long STOP_NS = TimeUnit.SECONDS.toNanos(10);

  /** Of all masters that a source has ever had. */
  private static final int ADDRESSES_MAX = 2 * 5;

  /** Finds this cluster anew, whose masters may have moved. */
  public interface OwnCluster {
    ClusterAddress find() throws UserError;
  }

  /** What the service knows of one volume. */
  private static final class Tries {
    @Nullable VolumeService running;
    MirrorSettings settings = MirrorSettings.getDefaultInstance();
    long startedNs;
    long pauseNs;
    long nextNs = System.nanoTime();
    long renewalNs = nextNs;
    String complaint = "";
  }

  private final OwnCluster cluster;
  private final AgentThread.FailureHandler onBug;
  private final Map<Long, Tries> volumes = new HashMap<>();
  private final ServiceBudget budget = new ServiceBudget();
  private final CountDownLatch closing = new CountDownLatch(1);
  private final Thread thread = DaemonThreads.unstarted("mirrors", this::run);
  private String complaint = "";

  public MirrorService(OwnCluster cluster, AgentThread.FailureHandler onBug) {
    this.cluster = cluster;
    this.onBug = onBug;
  }

  public MirrorService start() {
    thread.start();
    return this;
  }

  private void run() {
    try {
      do {
        watch();
      } while (pause());
      List<VolumeService> running =
          volumes.values().stream()
              .flatMap(each -> Optional.ofNullable(each.running).stream())
              .toList();
      running.forEach(VolumeService::stop);
      for (VolumeService each : running) {
        each.awaitEnd(STOP_NS);
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns false if the service shall end. */
  private boolean pause() throws InterruptedException {
    return !closing.await(LOOK_NS, TimeUnit.NANOSECONDS);
  }

  /** Returns when the connection has failed. The workers have their own. */
  private void watch() throws InterruptedException {
    try (AdminConnection connection = AdminConnection.open(cluster.find())) {
      do {
        look(new Mirrors(connection));
        complaint = "";
      } while (pause());
    } catch (Outcome | UserError e) {
      if (!complaint.equals(e.getMessage())) {
        complaint = e.getMessage();
        LOG.warn("the mirrors of this cluster are not known: {}", complaint);
      }
    }
  }

  private void look(Mirrors mirrors) throws Outcome {
    Map<Long, MirrorRow> following = new HashMap<>();
    for (MirrorRow row : mirrors.list()) {
      if (row.getFollower().isEmpty()
          && row.getRecord().getState() == MirrorRecord.State.FOLLOWING) {
        following.put(row.getVolumeId(), row);
      }
    }
    // The masters have ended the sessions of these.
    volumes
        .entrySet()
        .removeIf(each -> !following.containsKey(each.getKey()) && tryEnd(each.getValue()));
    for (MirrorRow row : following.values()) {
      Tries tries = volumes.computeIfAbsent(row.getVolumeId(), _ -> new Tries());
      try {
        tend(mirrors, row, tries);
      } catch (Outcome | UserError e) {
        complain(row, tries, e.getMessage());
      }
    }
  }

  private static boolean tryEnd(Tries tries) {
    if (tries.running != null) {
      tries.running.stop();
    }
    return tries.running == null || tries.running.hasEnded();
  }

  private void tend(Mirrors mirrors, MirrorRow row, Tries tries) throws Outcome, UserError {
    long nowNs = System.nanoTime();
    VolumeService running = tries.running;
    if (running != null && running.hasEnded()) {
      tries.running = null;
      boolean lasted = nowNs - tries.startedNs > 4 * PAUSE_NS_MAX;
      tries.pauseNs = lasted ? LOOK_NS : Math.min(2 * tries.pauseNs + LOOK_NS, PAUSE_NS_MAX);
      tries.nextNs = nowNs + tries.pauseNs;
      tries.complaint = lasted ? "" : tries.complaint;
      if (running.failure() != null) {
        complain(row, tries, running.failure().getMessage());
      }
    } else if (running != null) {
      keepCurrent(mirrors, row, tries, running);
    } else if (row.getService().isEmpty() && (nowNs - tries.nextNs >= 0 || isAwaited(row, tries))) {
      tries.settings = row.getRecord().getSettings();
      tries.nextNs = nowNs + PAUSE_NS_MAX;
      Optional<Source> source = mirrors.source(row.getVolume());
      if (source.isPresent()) {
        if (tries.complaint.isEmpty()) {
          LOG.info(
              "{} follows {} at {}",
              row.getVolume(),
              source.get().volume(),
              source.get().masters());
        }
        tries.startedNs = nowNs;
        tries.running =
            new VolumeService(row.getVolume(), source.get(), cluster.find(), budget, onBug);
      }
    }
  }

  /** An operator who has changed or ordered something need not wait for the next try. */
  private static boolean isAwaited(MirrorRow row, Tries tries) {
    return !row.getRecord().getSettings().equals(tries.settings)
        || row.getRecord().getOrdersList().stream().anyMatch(order -> !order.getDone());
  }

  /** Any server's service must find the source, and be let in, when it takes over. */
  private void keepCurrent(Mirrors mirrors, MirrorRow row, Tries tries, VolumeService running)
      throws Outcome {
    List<String> heard = running.sourceMasters().stream().limit(ADDRESSES_MAX).toList();
    boolean moved = !row.getRecord().getSettings().getSourceMastersList().containsAll(heard);
    boolean due = System.nanoTime() - tries.renewalNs >= 0;
    Optional<Source> stored = moved || due ? mirrors.source(row.getVolume()) : Optional.empty();
    if (stored.isEmpty()) {
      return;
    }
    ChangeMirror.Renew.Builder renew =
        ChangeMirror.Renew.newBuilder()
            .setFormerCertificate(stored.get().stored().getCertificate());
    if (moved) {
      // An operator may just have named others.
      renew.addAllSourceMasters(
          Stream.concat(heard.stream(), stored.get().masters().stream())
              .distinct()
              .limit(2 * ADDRESSES_MAX)
              .toList());
      mirrors.change(row.getVolume(), ChangeMirror.newBuilder().setRenew(renew));
      return;
    }
    tries.renewalNs = System.nanoTime() + RENEWAL_NS;
    if (stored.get().needsRenewal(Instant.now())) {
      Source renewed = stored.get().renewed();
      mirrors.change(
          row.getVolume(),
          ChangeMirror.newBuilder().setRenew(renew.setCredentials(renewed.stored())));
      running.onRenewed(renewed);
      LOG.info(
          "the certificate for the source of {} is renewed, until {}",
          row.getVolume(),
          renewed.key().validity().until());
    }
  }

  /** A link that is away for a day fills no log. */
  private static void complain(MirrorRow row, Tries tries, String why) {
    if (!why.equals(tries.complaint)) {
      tries.complaint = why;
      LOG.warn("the mirror {} has failed, and will try again: {}", row.getVolume(), why);
    }
  }

  /** Ends the sessions, so that another server's service can take over at once. */
  @Override
  public void close() {
    closing.countDown();
    try {
      TimeUnit.NANOSECONDS.timedJoin(thread, STOP_NS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }
}
