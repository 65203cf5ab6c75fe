package io.lockstep.metadata.server.backups;

import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.LastChanges;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AutomaticBackup;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.Reply;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores backups of the metadata on the storage daemons, one at a time, whenever the {@link
 * BackupSchedule} wants one (P53). Confined to the master agent.
 */
public final class AutomaticBackups {
  private static final Logger LOG = LoggerFactory.getLogger(AutomaticBackups.class);

  /** A set that cannot open must not leave the other volumes without backups. */
  private static final long RESTORE_WAIT_NS = TimeUnit.MINUTES.toNanos(10);

  private final MasterContext context;
  private final QueryThreads threads;
  private final Daemons daemons;
  private final long cluster;
  private final BackupSchedule schedule;
  private @Nullable BackupTransfer run;

  public AutomaticBackups(
      MasterContext context, QueryThreads threads, Daemons daemons, long cluster) {
    this.context = context;
    this.threads = threads;
    this.daemons = daemons;
    this.cluster = cluster;
    this.schedule = new BackupSchedule(context.nowNs());
  }

  public void onHeartbeat(DaemonHeartbeat said) {
    if (said.hasNewestBackup()) {
      // A backup of entries that this log does not have is of another history.
      boolean isOurs = said.getNewestBackup().getIndex() <= context.appliedIndex();
      schedule.onReport(
          Convert.uuid(said.getDaemon()),
          isOurs ? said.getNewestBackup() : AutomaticBackup.getDefaultInstance());
    }
  }

  public void tick() {
    BackupSchedule.View view = view();
    List<UUID> receivers = view == null ? List.of() : schedule.onTick(view);
    KvStore.Snapshot state = receivers.isEmpty() ? null : context.pin();
    if (state == null) {
      return;
    }
    if (schedule.dueNs(view.nowNs()) < RESTORE_WAIT_NS && isComparing(new Catalogue(state))) {
      state.close();
      return;
    }
    schedule.onBegun(view.nowNs());
    run = new BackupTransfer(context, threads, state, cluster, receivers, this::onEnded);
    run.start();
  }

  /** A backup of such a state restores no snapshots (P34). */
  private static boolean isComparing(Catalogue catalogue) {
    return catalogue.sets().stream()
        .anyMatch(set -> RestorePhase.of(set) == RestorePhase.COMPARING);
  }

  private void onEnded(Map<UUID, Reply> results) {
    run = null;
    schedule.onEnded(results, context.nowNs());
    List<Reply> failures = results.values().stream().filter(each -> !Replies.isOk(each)).toList();
    LOG.info(
        "{} of {} storage daemons have stored a metadata backup{}",
        results.size() - failures.size(),
        results.size(),
        failures.isEmpty() ? "" : ": " + failures.getFirst().getMessage());
  }

  /** Adds the state of the backups to a cluster status. */
  public Reply addTo(Reply status) {
    BackupSchedule.View view = view();
    if (view == null || !status.hasClusterStatus()) {
      return status;
    }
    Reply.Builder with = status.toBuilder();
    with.getClusterStatusBuilder().setAutomaticBackups(schedule.row(view));
    return with.build();
  }

  /** Whether a backup is under way, which pins one state. */
  public boolean isUnderWay() {
    return run != null;
  }

  /** Ends the backup that is under way. The daemons keep their former ones. */
  public void close() {
    if (run != null) {
      run.close();
    }
  }

  /** Null below feature level 7, and once the master is closed. */
  private BackupSchedule.@Nullable View view() {
    LastChanges changes =
        context.level() < FeatureLevel.SEVENTH ? null : context.read(LastChanges::of);
    long nowNs = context.nowNs();
    return changes == null
        ? null
        : new BackupSchedule.View(
            changes, daemon -> daemons.isStaying(daemon, nowNs), nowNs, context.wallTimeNs());
  }
}
