package io.lockstep.metadata.history;

import static io.lockstep.metadata.catalogue.EventTable.notice;
import static io.lockstep.metadata.catalogue.EventTable.warning;

import io.lockstep.core.ByteCounts;
import io.lockstep.core.DiskClass;
import io.lockstep.core.Member;
import io.lockstep.metadata.catalogue.BackupOperations;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.BackupRow;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.VolumeOptions;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.function.LongFunction;
import java.util.stream.Collectors;

/**
 * What the history says about the quotas, class and backups of a volume. Confined to its caller.
 */
record VolumeTopics(Survey.Volume volume, EventDetector.Round round) {
  void describe(List<DaemonRow> daemons) {
    VolumeOptions limits = volume.record().getOptions();
    describeQuotas(
        "",
        "volume " + volume.record().getName(),
        AccountRow.newBuilder()
            .setBytes(volume.charged().bytes())
            .setMaxBytes(limits.getQuotaBytes())
            .setFiles(volume.charged().files())
            .setMaxFiles(limits.getFilesMax())
            .build());
    for (AccountRow row : volume.accounts()) {
      String subject = Accounts.describe(row) + " in volume " + volume.record().getName();
      describeQuotas("account/" + row.getAccount() + "/", subject, row);
    }
    volume.record().getBackupsList().forEach(this::describeBackup);
    if (limits.hasDiskClass()) {
      describeClass(limits.getDiskClass(), daemons);
    }
  }

  private void describeClass(String diskClass, List<DaemonRow> daemons) {
    Set<UUID> others =
        daemons.stream()
            .filter(row -> !DiskClass.admits(diskClass, row.getDiskClass()))
            .map(row -> Convert.uuid(row.getDaemon()))
            .collect(Collectors.toSet());
    boolean outside =
        volume.sets().stream()
            .flatMap(set -> set.members().stream())
            .map(Member::daemon)
            .anyMatch(others::contains);
    String name = volume.record().getName();
    round.condition(
        key("class"),
        outside ? 1 : 0,
        warning(
            "outside-class", name, "volume " + name + " has replicas outside class " + diskClass),
        notice("inside-class", name, "volume " + name + " has no replicas outside its class"));
  }

  private String key(String topic) {
    return "volume/" + volume.record().getVolume() + "/" + topic;
  }

  private void describeQuotas(String topic, String subject, AccountRow row) {
    new Limit("space", Thresholds.ROOM_BYTES_MIN, ByteCounts::text)
        .describe(this, topic, subject, row.getBytes(), row.getMaxBytes());
    new Limit("file", 1, Long::toString)
        .describe(this, topic, subject, row.getFiles(), row.getMaxFiles());
  }

  /** One of the two kinds of limits. Immutable. */
  private record Limit(String noun, long roomMin, LongFunction<String> amount) {
    void describe(VolumeTopics of, String topic, String subject, long used, long limit) {
      int severity = !Thresholds.isNear(used, limit) ? 0 : limit - used < roomMin ? 2 : 1;
      // Events that come together are merged into one, which lists these names.
      String name = topic.isEmpty() ? of.volume.record().getName() : subject;
      String text =
          subject
              + " uses "
              + amount.apply(used)
              + " of its "
              + noun
              + " quota of "
              + amount.apply(limit);
      of.round.condition(
          of.key(topic + noun),
          severity,
          warning(severity == 2 ? "quota-full" : "quota-low", name, text),
          notice("quota-room", name, subject + " has room in its " + noun + " quota again"));
    }
  }

  private void describeBackup(BackupRow row) {
    String name = volume.record().getName();
    String key = key("backup/" + UUID.nameUUIDFromBytes(row.getTargetBytes().toByteArray()));
    String backup = "the backup of volume " + name + " to " + row.getTarget();
    if (row.getSucceededMs() != 0) {
      round
          .fact(key, Long.toString(row.getSucceededMs()))
          .setEvent(notice("backup-done", name, backup + " is complete"));
    }
    // Each success is an event, so the failure after it has to be one, too.
    if (!row.getFailure().isEmpty()) {
      round
          .fact(key + "/failed", "after " + row.getSucceededMs())
          .setEvent(warning("backup-failed", name, backup + " has failed: " + row.getFailure()));
    }
    if (row.getDamaged()) {
      round
          .fact(key + "/damaged", "yes")
          .setEvent(warning("backup-damaged", name, backup + " is damaged"));
    }
    if (BackupOperations.isOverdue(row, round.wallMs())) {
      round
          .fact(key + "/overdue", "yes")
          .setEvent(warning("backup-overdue", name, backup + " is overdue"));
    }
  }
}
