package io.lockstep.metadata.history;

import static io.lockstep.metadata.catalogue.EventTable.notice;
import static io.lockstep.metadata.catalogue.EventTable.warning;

import io.lockstep.core.ByteCounts;
import io.lockstep.core.Phrases;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.growth.SlowDisks;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DiskInodes;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.EventNote;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.MasterHealth;
import io.lockstep.wire.message.MasterRow;
import java.util.HashSet;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/** What the history says about masters and storage daemons. Confined to its caller. */
record ProcessTopics(Survey survey, EventDetector.Round round) {
  /** Longer than an election and the pause between two stamps. */
  private static final long STANDSTILL_MS = 30_000;

  void describe() {
    Survey.Group group = survey.group();
    if (group.standstillMs() >= STANDSTILL_MS) {
      String text =
          "the cluster had no working leader for about " + Phrases.duration(group.standstillMs());
      round
          .fact("standstill", Long.toString(group.leadership()))
          .setEvent(warning("no-leader", "", text));
    }
    round
        .fact("leader", Long.toString(group.leadership()))
        .setBudget("leader")
        .setEvent(notice("master-leads", group.leader(), master(group.leader()) + " leads"));
    group.masters().forEach(this::describeMaster);
    round.condition(
        "masters-room",
        group.lacksRoom() ? 1 : 0,
        warning(
            "masters-full",
            "",
            "the disks of the masters are full, so new names get ENOSPC: delete files or snapshots, or a volume with --now, or make room there"),
        notice("masters-room", "", "the masters have room again, and take new names"));
    Set<UUID> members = new HashSet<>();
    survey.volumes().stream()
        .flatMap(volume -> volume.sets().stream())
        .forEach(set -> set.members().forEach(member -> members.add(member.daemon())));
    for (DaemonRow daemon : survey.daemons()) {
      UUID id = Convert.uuid(daemon.getDaemon());
      Disk disk = new Disk("disk/" + id, daemon);
      describeLife(disk, members.contains(id));
      if (daemon.getAlive()) {
        describeErrors(disk);
        describeSpeed(disk);
        describeSpace(disk);
        describeBlocks(disk);
      } else {
        Stream.of("/errors", "/speed", "/space", "/blocks")
            .forEach(topic -> round.keep(disk.key() + topic));
      }
    }
  }

  private static String master(String name) {
    return name.startsWith("master") ? name : "master " + name;
  }

  private void describeMaster(MasterRow row) {
    String name = row.getMaster();
    String key = "master/" + name;
    String master = master(name);
    MasterHealth health = row.getHealth();
    round.presence(
        key,
        notice("master-added", name, master + " is part of the cluster"),
        notice("master-removed", name, master + " has left the cluster"));
    boolean answers =
        name.equals(survey.group().leader()) || survey.group().answering().contains(name);
    describeSilence(
        key,
        answers,
        health.getDown(),
        warning(
            "master-lost",
            name,
            master + " " + (health.hasDown() ? words(health.getDown()) : "does not answer")),
        notice("master-back", name, master + " is back"));
    round.keep(key + "/mended");
    if (health.getMendedMs() != 0) {
      round
          .fact(key + "/mended", Long.toString(health.getMendedMs()))
          .setEvent(
              warning(
                  "master-mended", name, master + " has repaired itself: " + health.getMended()));
    }
    round.keep(key + "/space");
    if (answers && health.getCapacityBytes() > 0) {
      round.condition(
          key + "/space",
          health.getLow() ? 1 : 0,
          warning(
              "master-low",
              name,
              "the disk of " + master + " is nearly full: " + health.getDirectory()),
          notice("master-room", name, "the disk of " + master + " has room again"));
    }
  }

  private static boolean isFault(DownReason down) {
    return down.getKind() != DownReason.Kind.STOPPED && !down.getText().isEmpty();
  }

  private static String words(DownReason down) {
    return down.getKind() == DownReason.Kind.STOPPED ? "was stopped" : "is down: " + down.getText();
  }

  /** A cause that arrives after the loss was recorded makes a second warning. */
  private void describeSilence(
      String key, boolean heard, DownReason down, EventRow lost, EventRow back) {
    boolean hasCause = isFault(down);
    if (!heard && down.getKind() == DownReason.Kind.STOPPED && survey.heardAll()) {
      round.stop(key + "/lost", 1, lost, back);
    } else if (heard || hasCause || survey.heardAll()) {
      round.condition(key + "/lost", hasCause ? 2 : heard ? 0 : 1, lost, back);
    } else {
      round.keep(key + "/lost");
    }
  }

  private record Disk(String key, DaemonRow row) {
    EventRow notice(String kind, String what) {
      return EventTable.notice(kind, row.getName(), sentence(what));
    }

    EventRow warning(String kind, String what) {
      return EventTable.warning(kind, row.getName(), sentence(what));
    }

    private String sentence(String what) {
      return "disk "
          + row.getName()
          + (row.getMachine().isEmpty() ? "" : " on " + row.getMachine())
          + " "
          + what;
    }

    boolean hasErrors() {
      return !row.getDiskError().isEmpty() && row.getDiskErrorMsAgo() < Thresholds.RECENT_MS;
    }
  }

  private void describeLife(Disk disk, boolean hasReplicas) {
    DaemonRow row = disk.row();
    round.presence(
        disk.key(),
        disk.notice("disk-added", "is part of the cluster"),
        disk.notice("disk-removed", "has left the cluster"));
    String why =
        row.hasDown()
            ? words(row.getDown())
            : row.getUnreachable().isEmpty()
                ? "does not answer"
                : "cannot be called: " + row.getUnreachable();
    describeSilence(
        disk.key(),
        row.getAlive(),
        row.getDown(),
        disk.warning("disk-lost", why),
        disk.notice("disk-back", "is back"));

    String key = disk.key() + "/replicas";
    boolean lost = round.severity(disk.key() + "/lost") > 0;
    if (hasReplicas) {
      round.fact(key, "held");
    } else if (!row.getAlive() && !lost) {
      // A repair can be faster than the event about the loss, which has to come first.
      round.keep(key);
    } else if ((!row.getAlive() || row.getRetiring()) && !round.keep(key).isEmpty()) {
      boolean complete = survey.volumes().stream().allMatch(Survey.Volume::isComplete);
      round
          .fact(key, "")
          .setEvent(
              disk.notice(
                  "disk-emptied",
                  complete
                      ? "is replaced: all files have all their replicas on other disks"
                      : "has no replicas any more"));
    }
  }

  private void describeErrors(Disk disk) {
    round.condition(
        disk.key() + "/errors",
        disk.hasErrors() ? 1 : 0,
        disk.warning("disk-errors", "reports errors: " + disk.row().getDiskError()),
        null);
  }

  /** A daemon that has just started has not measured its disk yet. */
  private void describeSpeed(Disk disk) {
    String key = disk.key() + "/speed";
    round.keep(key);
    if (disk.row().getFlushUs() > 0 && survey.heardAll()) {
      round.condition(
          key,
          disk.row().hasSlow() ? 1 : 0,
          disk.warning("disk-slow", "is slow: " + SlowDisks.inWords(disk.row().getSlow())),
          disk.notice("disk-keeps-up", "no longer counts as slow"));
    }
  }

  private void describeSpace(Disk disk) {
    DaemonRow row = disk.row();
    DiskInodes inodes = row.getInodes();
    boolean full =
        row.getFreeBytes() < Thresholds.ROOM_BYTES_MIN
            || (inodes.getTotal() > 0 && inodes.getFree() == 0);
    boolean low =
        row.getFreeBytes() < Thresholds.lowBytes(row.getCapacityBytes())
            || Thresholds.areFew(inodes);
    String left =
        ByteCounts.text(row.getFreeBytes())
            + (Thresholds.areFew(inodes) ? " and " + inodes.getFree() + " inodes" : "")
            + " are free";
    round.condition(
        disk.key() + "/space",
        full ? 2 : low ? 1 : 0,
        full
            ? disk.warning("disk-full", "is full: " + left)
            : disk.warning("disk-low", "is nearly full: " + left),
        disk.notice("disk-room", "has room again: " + left));
  }

  /** Each run of a daemon counts from 0, and the count falls when a replica leaves. */
  private void describeBlocks(Disk disk) {
    String key = disk.key() + "/blocks";
    String run = disk.row().getIncarnation() + ":";
    String stored = round.keep(key);
    long before = stored.startsWith(run) ? Long.parseLong(stored.substring(run.length())) : 0;
    long repaired =
        disk.row().getReplicasList().stream()
            .mapToLong(replica -> replica.getScrub().getRepairedBlocks())
            .sum();
    EventNote.Builder note = round.fact(key, repaired == 0 ? "" : run + repaired);
    if (repaired > before) {
      note.setBudget(key)
          .setEvent(
              disk.warning(
                  "blocks-repaired",
                  "had damaged blocks: " + (repaired - before) + " repaired from other replicas"));
    }
  }
}
