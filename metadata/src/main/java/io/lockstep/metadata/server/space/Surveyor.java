package io.lockstep.metadata.server.space;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.metadata.namespace.SpaceReport;
import io.lockstep.metadata.namespace.SpaceWalk;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.server.space.SurveyJob.Audience;
import io.lockstep.metadata.server.space.SurveyJob.Target;
import io.lockstep.wire.message.SurveySpaceReply.Progress;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the surveys of one lead: hourly for each changed volume, and those that somebody asks for.
 * The jobs take turns, one step at a time, so they use at most one thread. The background gets a
 * twentieth of that thread's time, and all clients together get another twentieth. Confined to the
 * master agent.
 */
final class Surveyor {
  private static final Logger LOG = LoggerFactory.getLogger(Surveyor.class);

  static final int JOBS_MAX = 4;

  /** Each client may cause one of them. */
  static final int CLIENT_JOBS_MAX = 2;

  private static final long ROUND_NS = TimeUnit.HOURS.toNanos(1);
  private static final long CLIENT_BURST_NS = TimeUnit.SECONDS.toNanos(5);

  private final MasterContext context;
  private final QueryThreads threads;
  private final ChangedVolumes changes;
  private final SurveyCache shelf;
  private final SurveyPace background;
  private final SurveyPace clients;

  /** In the order of their turns. */
  private final List<SurveyJob> jobs = new ArrayList<>();

  /** The volumes that this round has yet to survey. */
  private final Set<Target> due = new LinkedHashSet<>();

  private long nextRoundNs;
  private boolean lacksRoom;
  private boolean stepping;
  private Agent.@Nullable Timer pause;

  Surveyor(MasterContext context, QueryThreads threads, ChangedVolumes changes, SurveyCache shelf) {
    this.context = context;
    this.threads = threads;
    this.changes = changes;
    this.shelf = shelf;
    this.background = new SurveyPace(0, context.nowNs());
    this.clients = new SurveyPace(CLIENT_BURST_NS, context.nowNs());
    this.nextRoundNs = context.nowNs() + ROUND_NS;
  }

  /**
   * Begins a survey for an asker, unless one is under way.
   *
   * @param client its name; empty = the asker is an operator
   */
  Progress.Builder demand(Target target, String client) throws Outcome {
    SurveyJob job = jobOf(target);
    if (job == null) {
      if (!admits(client) || !tryMakeRoom()) {
        return Progress.newBuilder().setQueued(true);
      }
      job = begin(target, client);
    }
    job.onAsked(client.isEmpty() ? Audience.OPERATOR : Audience.CLIENT, context.nowNs());
    maybeStep();
    return job.progress();
  }

  private @Nullable SurveyJob jobOf(Target target) {
    return jobs.stream().filter(job -> job.target.equals(target)).findAny().orElse(null);
  }

  private boolean admits(String client) {
    List<String> served =
        jobs.stream()
            .filter(job -> !job.client.isEmpty() && !isUnwatched(job))
            .map(job -> job.client)
            .toList();
    return client.isEmpty() || (served.size() < CLIENT_JOBS_MAX && !served.contains(client));
  }

  private boolean isUnwatched(SurveyJob job) {
    return job.audience(context.nowNs()) == Audience.NOBODY;
  }

  private boolean tryMakeRoom() {
    if (jobs.size() == JOBS_MAX) {
      jobs.stream().filter(this::isUnwatched).findAny().ifPresent(this::giveUp);
    }
    return jobs.size() < JOBS_MAX;
  }

  private SurveyJob begin(Target target, String client) throws Outcome {
    long index = changes.index(target.volume());
    KvStore.Snapshot state = context.pin();
    if (state == null) {
      throw new Outcome(ErrorCode.CLOSING, "the master is closed");
    }
    SurveyJob job = null;
    try {
      Catalogue catalogue = new Catalogue(state);
      if (Reverting.isUnderWay(catalogue.snapshots(target.volume()).getRevert())) {
        throw new Outcome(
            ErrorCode.RESOURCE_BUSY, "the volume is being reverted; try again when that has ended");
      }
      VolumeRecord volume = catalogue.volume(target.volume());
      SpaceWalk walk =
          volume != null && isLive(volume) ? SpaceWalk.of(state, target.directory()) : null;
      if (walk == null) {
        throw new Outcome(
            ErrorCode.RESOURCE_BUSY, "it is being created or deleted; try again in a moment");
      }
      job = new SurveyJob(target, client, index, state, walk, context.nowNs());
      jobs.add(job);
      return job;
    } finally {
      if (job == null) {
        state.close();
      }
    }
  }

  private static boolean isLive(VolumeRecord volume) {
    return volume.getState() == VolumeRecord.State.LIVE && !volume.hasDeletion();
  }

  /**
   * @param lacksRoom whether the masters' disks are full. A pinned state keeps deleted rows there,
   *     so nothing runs in the background then.
   */
  void tick(boolean lacksRoom) {
    this.lacksRoom = lacksRoom;
    if (context.nowNs() - nextRoundNs >= 0) {
      nextRoundNs = context.nowNs() + ROUND_NS;
      beginRound();
    }
    for (SurveyJob job : List.copyOf(jobs)) {
      if (isUnwatched(job) && (lacksRoom || !job.target.isWhole())) {
        giveUp(job);
      }
    }
    maybeStep();
  }

  private void beginRound() {
    List<VolumeRecord> all = context.catalogue(Catalogue::volumes);
    if (all == null) {
      return;
    }
    shelf.retain(all.stream().map(VolumeRecord::getVolume).collect(Collectors.toSet()));
    for (VolumeRecord volume : all) {
      long id = volume.getVolume();
      if (shelf.isCurrent(id, changes.index(id))) {
        shelf.confirm(id, context.nowNs());
      } else if (isLive(volume)) {
        due.add(new Target(id, volume.getRoot(), /* isWhole= */ true));
      }
    }
  }

  private void maybeBeginDue() {
    boolean busy = jobs.size() == JOBS_MAX || jobs.stream().anyMatch(this::isUnwatched);
    if (due.isEmpty() || lacksRoom || busy) {
      return;
    }
    Target target = due.iterator().next();
    due.remove(target);
    try {
      if (jobOf(target) == null) {
        begin(target, "");
      }
    } catch (Outcome e) {
      LOG.info("the survey of volume {} waits for an hour: {}", target.volume(), e.getMessage());
    }
  }

  private void maybeStep() {
    if (stepping) {
      return;
    }
    if (pause != null) {
      pause.cancel();
      pause = null;
    }
    maybeBeginDue();
    long pauseNs = Long.MAX_VALUE;
    for (SurveyJob job : jobs) {
      SurveyPace pace = paceOf(job);
      pauseNs = Math.min(pauseNs, pace == null ? 0 : pace.pauseNs(context.nowNs()));
      if (pauseNs == 0) {
        step(job, pace);
        return;
      }
    }
    if (!jobs.isEmpty()) {
      pause = context.after(pauseNs, this::maybeStep);
    }
  }

  private @Nullable SurveyPace paceOf(SurveyJob job) {
    return switch (job.audience(context.nowNs())) {
      case OPERATOR -> null;
      case CLIENT -> clients;
      case NOBODY -> background;
    };
  }

  private void step(SurveyJob job, @Nullable SurveyPace pace) {
    stepping = true;
    jobs.remove(job);
    jobs.add(job);
    long beganNs = context.nowNs();
    Runnable next =
        () -> {
          stepping = false;
          if (pace != null) {
            pace.onWorked(beganNs, context.nowNs());
          }
          maybeStep();
        };
    threads.execute(
        0,
        () -> {
          Optional<SpaceReport> report = job.step();
          context.enter(() -> {
            report.ifPresent(found -> onFinished(job, found));
            next.run();
          });
        },
        _ ->
            context.enter(() -> {
              end(job);
              next.run();
            }));
  }

  private void onFinished(SurveyJob job, SpaceReport report) {
    end(job);
    due.remove(job.target);
    shelf.put(job.target, job.finished(report, context.nowNs()));
  }

  /** A volume gets another turn in the background. */
  private void giveUp(SurveyJob job) {
    end(job);
    if (job.target.isWhole()) {
      due.add(job.target);
    }
  }

  private void end(SurveyJob job) {
    jobs.remove(job);
    job.close();
  }

  void close() {
    List.copyOf(jobs).forEach(this::end);
  }
}
