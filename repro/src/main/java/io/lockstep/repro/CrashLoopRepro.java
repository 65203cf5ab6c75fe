package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.check.CheckProgress;
import io.lockstep.tools.check.Difference;
import io.lockstep.tools.check.LeaseSession;
import io.lockstep.tools.check.VolumeCheck;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Reproduces Longhorn's issue 9942 with real processes: a volume that never comes back after a
 * crash, because memory and disk disagree. The storage daemon with the only replica of one volume,
 * and one of three of another, is killed again and again. Programs write to both meanwhile, and
 * each round compares what they had fsynced. Confined to its caller.
 */
public final class CrashLoopRepro {
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long PAUSE_MAX_NS = TimeUnit.MILLISECONDS.toNanos(300);
  private static final int TRIES_MAX = 10;

  /** What is written while the daemon is away before a rebuild, so that this takes a while. */
  private static final int MISSED_BYTES = 16 << 20;

  /** The options of the reproduction. Immutable. */
  public record Options(ReplicaVariant variant, int rounds, long seed) {}

  private final Options options;
  private final Path launcher;
  private final Consumer<String> progress;
  private final Random random;
  private final List<CrashLoopReport.Round> rounds = new ArrayList<>();
  private ScratchStorage cluster;
  private ReplicaHealth health;
  private String victim;
  private Path missed;
  private ScratchWriter writer;
  private String slow = "";
  private int snapshots;
  private long startNs = TimeUnit.SECONDS.toNanos(1);

  /**
   * @param launcher the script {@code lockstep}
   * @param progress receives each step, in words
   */
  public CrashLoopRepro(Options options, Path launcher, Consumer<String> progress) {
    this.options = options;
    this.launcher = launcher;
    this.progress = progress;
    this.random = new Random(options.seed());
  }

  public CrashLoopReport run() throws IOException, UserError, Outcome {
    return run(_ -> {});
  }

  /** The same; {@code onReport} gets the result before the clean-up. */
  public CrashLoopReport run(Consumer<CrashLoopReport> onReport)
      throws IOException, UserError, Outcome {
    try (ScratchStorage scratch = new ScratchStorage(options.variant(), false, launcher)) {
      cluster = scratch;
      progress.accept("starting a master and three storage daemons in " + cluster.top());
      cluster.start(ClusterDirectory.STORAGES.size());
      health = new ReplicaHealth(cluster.connection());
      ScratchDirectory.createVolume(cluster.connection(), "one", 1);
      VolumeRow three = ScratchDirectory.createVolume(cluster.connection(), "three", 3);
      victim = health.daemonOf("one");
      Path mount = cluster.mount("three");
      missed = mount.resolve("missed");
      try (ScratchWriter program =
          cluster.writer(List.of(cluster.mount("one").resolve("file"), mount.resolve("file")))) {
        writer = program;
        CrashLoopReport report = crash(three);
        onReport.accept(report);
        return report;
      }
    }
  }

  private CrashLoopReport crash(VolumeRow three) throws IOException, UserError, Outcome {
    progress.accept(victim + " has the only replica of volume 'one', and is killed");
    String problem = "";
    CrashMoment last = null;
    List<String> wrong = new ArrayList<>();
    CrashMoment[] moments = CrashMoment.values();
    for (int i = 0; i < options.rounds() && problem.isEmpty() && wrong.isEmpty(); i++) {
      last = moments[i % moments.length];
      killIn(last);
      long before = health.incarnation(victim);
      long beganNs = System.nanoTime();
      cluster.startStorage(victim);
      problem = awaitHealth(beganNs, before);
      if (problem.isEmpty()) {
        long healthyMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beganNs);
        wrong.addAll(writer.check());
        rounds.add(new CrashLoopReport.Round(last, healthyMs));
        progress.accept(
            String.format(
                "round %d: killed %s, healthy after %.1f s, %d fsynced writes are there",
                i + 1, last, healthyMs / 1000.0, writer.synced()));
      }
    }
    if (problem.isEmpty() && wrong.isEmpty()) {
      wrong.addAll(compareCopies(three));
    }
    return new CrashLoopReport(
        options.variant().toString(),
        options.rounds(),
        rounds,
        writer.synced(),
        problem.isEmpty() ? null : last,
        problem,
        wrong,
        slow);
  }

  // ---- the moments

  private void killIn(CrashMoment moment) throws IOException, UserError, Outcome {
    switch (moment) {
      case IDLE -> {
        writer.pause();
        pauseAndKill();
        writer.resume();
      }
      case WRITING -> {
        writer.awaitProgress();
        pauseAndKill();
      }
      case IN_A_SNAPSHOT -> {
        writer.awaitProgress();
        replaceSnapshots();
        cluster.kill(victim);
      }
      case IN_A_REBUILD -> killInRebuild();
      case IN_RECOVERY -> killInRecovery();
    }
  }

  /** If the rebuild ended before it was seen, causes another one. */
  private void killInRebuild() throws IOException, UserError, Outcome {
    AtomicBoolean seen = new AtomicBoolean();
    for (int tries = 0; !seen.get(); tries++) {
      if (tries == TRIES_MAX) {
        throw UserError.failed("%d rebuilds ended before they were seen", tries);
      }
      long before = health.incarnation(victim);
      cluster.kill(victim);
      writeMissed();
      cluster.startStorage(victim);
      ScratchMasters.await(
          victim + " is being rebuilt",
          () -> {
            seen.set(health.isRebuilding(victim, before));
            return seen.get() || health.problem(victim, before).isEmpty();
          });
    }
    cluster.kill(victim);
  }

  /** If the daemon was ready before the kill, starts it again and kills it sooner. */
  private void killInRecovery() throws IOException, UserError {
    long afterNs = (long) (random.nextDouble() * startNs);
    do {
      cluster.kill(victim);
      cluster.startStorage(victim);
      LockSupport.parkNanos(afterNs);
      afterNs /= 2;
    } while (cluster.isReady(victim) && afterNs > 0);
    cluster.kill(victim);
  }

  /** Makes a snapshot of each volume, and deletes the one before. */
  private void replaceSnapshots() throws Outcome {
    snapshots++;
    for (String volume : List.of("three", "one")) {
      CreateSnapshot.Builder create =
          CreateSnapshot.newBuilder()
              .setVolume(volume)
              .setName("s" + snapshots)
              .setRequestId(AdminConnection.newRequestId());
      ask(Request.newBuilder().setCreateSnapshot(create));
      if (snapshots > 1) {
        DeleteSnapshot.Builder delete =
            DeleteSnapshot.newBuilder().setVolume(volume).setName("s" + (snapshots - 1));
        ask(Request.newBuilder().setDeleteSnapshot(delete));
      }
    }
  }

  private void ask(Request.Builder request) throws Outcome {
    cluster.connection().ask(request.build(), ScratchDirectory.READY_NS);
  }

  private void pauseAndKill() throws IOException, UserError {
    LockSupport.parkNanos((long) (random.nextDouble() * PAUSE_MAX_NS));
    cluster.kill(victim);
  }

  private void writeMissed() throws IOException {
    byte[] bytes = new byte[MISSED_BYTES];
    random.nextBytes(bytes);
    Files.write(missed, bytes);
  }

  // ---- afterwards

  /** Returns why the replicas are not in step in time; empty if they are. */
  private String awaitHealth(long beganNs, long before) throws Outcome, IOException, UserError {
    cluster.awaitReady(victim);
    long readyNs = System.nanoTime();
    startNs = readyNs - beganNs;
    String problem = health.problem(victim, before);
    while (!problem.isEmpty() && System.nanoTime() - readyNs < Slowness.HANG_NS) {
      LockSupport.parkNanos(POLL_NS);
      problem = health.problem(victim, before);
    }
    if (problem.isEmpty() && slow.isEmpty()) {
      long ms = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - readyNs);
      slow = Slowness.of("a recovery", ms, CrashLoopReport.HEALTHY_MS);
    }
    return problem;
  }

  private List<String> compareCopies(VolumeRow three) throws Outcome, IOException {
    progress.accept("comparing the three copies on the disks");
    writer.pause();
    try (LeaseSession leases = new LeaseSession(cluster.connection(), three.getName())) {
      VolumeCheck check = new VolumeCheck(cluster.connection(), leases, CheckProgress.SILENT);
      return check.run(health.volume(three.getName())).stream()
          .flatMap(verdict -> verdict.differences().stream())
          .map(Difference::toString)
          .toList();
    }
  }
}
