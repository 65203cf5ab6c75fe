package io.lockstep.tools.metrics;

import com.google.protobuf.ByteString;
import io.lockstep.core.Agent;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.catalogue.BackupOperations;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.wire.OwnCalls;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.RequestTallies;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.AutomaticBackupsRow;
import io.lockstep.wire.message.BackupRow;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.InstallRow;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.ListQuotas;
import io.lockstep.wire.message.ListQuotasReply;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import io.prometheus.metrics.model.snapshots.Labels;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Samples a master. Its operations are the requests that it receives. The leader adds what it knows
 * of the cluster. Immutable.
 *
 * @param master answers as it would answer a command
 */
public record MasterSampler(RequestHandler master, RequestTallies requests, Agent lockd)
    implements Sampler {
  private static final Request MASTERS =
      Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
  private static final Request STATUS =
      Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();

  @Override
  public CompletableFuture<Sample> sample() {
    CompletableFuture<Reply> status = OwnCalls.ask(master, STATUS);
    return OwnCalls.ask(master, MASTERS)
        .thenCombineAsync(
            status, (masters, cluster) -> take(masters.getListMasters(), cluster), lockd::deliver)
        .thenCompose(sample -> withQuotas(sample, status.join().getClusterStatus()));
  }

  /** Asks about one volume after the other. */
  private CompletableFuture<Sample> withQuotas(Sample sample, ClusterStatusReply status) {
    CompletableFuture<Sample> all = CompletableFuture.completedFuture(sample);
    for (VolumeRow volume : status.getVolumesList()) {
      if (volume.getHasAccounts()) {
        ListQuotas.Builder list = ListQuotas.newBuilder().setVolume(volume.getName());
        Request request = Request.newBuilder().setListQuotas(list.setFullest(true)).build();
        all =
            all.thenCompose(_ -> OwnCalls.ask(master, request))
                .thenApplyAsync(
                    reply -> putQuotas(sample, volume.getName(), reply.getListQuotas()),
                    lockd::deliver);
      }
    }
    return all;
  }

  private static Sample putQuotas(Sample sample, String volume, ListQuotasReply quotas) {
    for (AccountRow row : quotas.getAccountsList()) {
      Labels labels = Labels.of("volume", volume).add("account", Accounts.describe(row));
      sample.put(Metric.QUOTA_USED_BYTES, labels, row.getBytes());
      sample.put(Metric.QUOTA_USED_FILES, labels, row.getFiles());
      if (row.getMaxBytes() != 0) {
        sample.put(Metric.QUOTA_MAX_BYTES, labels, row.getMaxBytes());
      }
      if (row.getMaxFiles() != 0) {
        sample.put(Metric.QUOTA_MAX_FILES, labels, row.getMaxFiles());
      }
    }
    return sample;
  }

  private Sample take(ListMastersReply masters, Reply status) {
    Sample sample = new Sample(health(masters, status));
    sample.putOperations(Labels.EMPTY, requests.totals());
    sample.put(Metric.MASTER_LEADS, Labels.EMPTY, Replies.isOk(status));
    sample.put(Metric.MASTER_APPLIED_INDEX, Labels.EMPTY, masters.getApplied());
    if (Replies.isOk(status)) {
      putCluster(sample, status.getClusterStatus());
    }
    return sample;
  }

  private static void putCluster(Sample sample, ClusterStatusReply status) {
    sample.put(Metric.SESSIONS, Labels.EMPTY, status.getSessionsCount());
    Set<ByteString> alive = new HashSet<>();
    for (DaemonRow daemon : status.getDaemonsList()) {
      Labels storage = Labels.of("storage", daemon.getName());
      sample.put(Metric.STORAGE_ALIVE, storage, daemon.getAlive());
      sample.put(Metric.STORAGE_SLOW, storage, daemon.hasSlow());
      sample.putSeconds(Metric.STORAGE_FLUSH_SECONDS, storage, daemon.getFlushUs() * 1000);
      if (daemon.getAlive()) {
        alive.add(daemon.getDaemon());
      }
    }
    if (status.hasAutomaticBackups()) {
      putMetadataBackups(sample, status.getAutomaticBackups());
    }
    status.getMirrorsList().forEach(row -> putMirror(sample, row));
    for (VolumeRow volume : status.getVolumesList()) {
      Labels labels = Labels.of("volume", volume.getName());
      sample.put(Metric.VOLUME_BYTES, labels, volume.getBytes());
      sample.put(Metric.VOLUME_INODES, labels, volume.getInodes());
      volume
          .getBackupsList()
          .forEach(row -> putBackup(sample, labels.add("target", row.getTarget()), row));
      for (SetConfigMessage set : volume.getSetsList()) {
        Labels ofSet = labels.add("set", Long.toString(set.getSet()));
        long inStep =
            set.getMembersList().stream()
                .filter(member -> member.getMode() == MemberMode.RW.number())
                .filter(member -> alive.contains(member.getDaemon()))
                .count();
        sample.put(Metric.REPLICAS, ofSet, volume.getReplicas());
        sample.put(Metric.REPLICAS_IN_STEP, ofSet, set.getOpen() ? inStep : 0);
      }
    }
  }

  private static void putMetadataBackups(Sample sample, AutomaticBackupsRow row) {
    sample.put(Metric.METADATA_BACKUP_OVERDUE, Labels.EMPTY, row.getOverdue());
    if (row.getNewest().getIndex() != 0) {
      long ageSeconds = System.currentTimeMillis() / 1000 - row.getNewest().getTakenSeconds();
      sample.put(Metric.METADATA_BACKUP_AGE_SECONDS, Labels.EMPTY, ageSeconds);
    }
  }

  private static void putMirror(Sample sample, MirrorRow row) {
    Labels labels = Labels.of("volume", row.getVolume());
    if (!row.getFollower().isEmpty()) {
      labels = labels.add("follower", row.getFollower());
    } else if (row.getRecord().getState() == MirrorRecord.State.DEMOTED) {
      return;
    } else {
      sample.put(
          Metric.MIRROR_DIFFERS, labels, !row.getRecord().getCheck().getDifference().isEmpty());
    }
    sample.put(Metric.MIRROR_LAG_SECONDS, labels, row.getLagMs() / 1000);
    sample.put(Metric.MIRROR_LATE, labels, row.getLate());
  }

  private static void putBackup(Sample sample, Labels labels, BackupRow row) {
    long nowMs = System.currentTimeMillis();
    sample.put(Metric.BACKUP_FAILED, labels, !row.getFailure().isEmpty());
    sample.put(Metric.BACKUP_OVERDUE, labels, BackupOperations.isOverdue(row, nowMs));
    if (row.getSucceededMs() != 0) {
      sample.put(Metric.BACKUP_AGE_SECONDS, labels, (nowMs - row.getSucceededMs()) / 1000);
    }
  }

  static Health health(ListMastersReply masters, Reply status) {
    if (status.hasClusterStatus()) {
      // A leader that awaits its migration refuses, and tells only its level.
      return Replies.isOk(status)
          ? Health.ok("leads, at log entry " + masters.getApplied())
          : Health.waiting(status.getMessage());
    }
    if (masters.hasInstall()) {
      InstallRow install = masters.getInstall();
      return Health.healing(
          String.format(
              "%d of %d bytes are copied from another master",
              install.getDoneBytes(), install.getTotalBytes()));
    }
    boolean follows =
        masters.getMastersList().stream()
            .anyMatch(row -> row.getLeads() && !row.getMaster().equals(masters.getSelf()));
    return follows
        ? Health.ok("follows, at log entry " + masters.getApplied())
        : Health.waiting("no leader is known: " + status.getMessage());
  }
}
