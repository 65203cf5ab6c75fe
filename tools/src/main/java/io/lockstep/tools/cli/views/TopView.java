package io.lockstep.tools.cli.views;

import io.lockstep.core.Totals;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Activity;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToLongFunction;

/** What the cluster has done between two readings of its totals. Immutable. */
public record TopView(
    List<VolumeLine> volumes, List<MountLine> mounts, List<ReplicaLine> replicas) {
  /**
   * The totals of the cluster at one moment.
   *
   * @param mounts by session
   * @param replicas by the address of their daemon, then by set
   */
  public record Reading(
      ClusterStatusReply status,
      Map<Long, Activity> mounts,
      Map<String, Map<Long, Activity>> replicas) {
    Activity of(HealViews.MemberView member) {
      return replicas.getOrDefault(member.address(), Map.of()).get(member.set());
    }
  }

  /** The percentiles are bounds of buckets ({@link Totals#percentileNs}). */
  record Load(
      double operationsPerSecond,
      double readBytesPerSecond,
      double writtenBytesPerSecond,
      long p50Ns,
      long p99Ns) {}

  /** The sum of the mounts whose load is known. */
  record VolumeLine(String volume, int mounts, Load load) {}

  /** The load is null if the mount is new or has not reported. */
  record MountLine(String volume, String host, String mountPoint, Load load) {}

  /** The load is null if the daemon is new or has not answered. */
  record ReplicaLine(String volume, long set, String storage, String state, Load load, Heal heal) {}

  /** The progress of a heal. */
  record Heal(long filesDone, long filesFound, long bytes) {}

  /** What one process has added to its totals, in a time that it has measured itself. */
  private record Span(Totals added, double seconds) {
    static Optional<Span> between(Activity before, Activity after) {
      if (before == null || after == null || after.getAtNs() - before.getAtNs() <= 0) {
        return Optional.empty();
      }
      double seconds = (after.getAtNs() - before.getAtNs()) / 1e9;
      return Convert.totals(after)
          .since(Convert.totals(before))
          .map(added -> new Span(added, seconds));
    }

    Load load() {
      return sum(List.of(this));
    }
  }

  public static TopView between(Reading before, Reading after) {
    List<VolumeLine> volumes = new ArrayList<>();
    List<MountLine> mounts = new ArrayList<>();
    for (VolumeRow volume : after.status().getVolumesList()) {
      String name = volume.getName();
      List<SessionRow> sessions =
          after.status().getSessionsList().stream()
              .filter(row -> row.getVolume().equals(name))
              .toList();
      List<Span> spans = new ArrayList<>();
      for (SessionRow row : sessions) {
        Optional<Span> span =
            Span.between(
                before.mounts().get(row.getSession()), after.mounts().get(row.getSession()));
        span.ifPresent(spans::add);
        mounts.add(
            new MountLine(
                name, row.getHost(), row.getMountPoint(), span.map(Span::load).orElse(null)));
      }
      volumes.add(new VolumeLine(name, sessions.size(), sum(spans)));
    }
    List<ReplicaLine> replicas = new ArrayList<>();
    for (HealViews.MemberView member : HealViews.view(after.status(), null).members()) {
      Load load = Span.between(before.of(member), after.of(member)).map(Span::load).orElse(null);
      Heal heal = new Heal(member.healDone(), member.healTotal(), member.healBytes());
      replicas.add(
          new ReplicaLine(
              member.volume(), member.set(), member.name(), member.state(), load, heal));
    }
    replicas.sort(Comparator.comparing(ReplicaLine::volume).thenComparing(ReplicaLine::storage));
    return new TopView(volumes, mounts, replicas);
  }

  private static Load sum(List<Span> spans) {
    Totals all = Totals.sum(spans.stream().map(Span::added).toList());
    return new Load(
        rate(spans, Totals::count),
        rate(spans, Totals::readBytes),
        rate(spans, Totals::writtenBytes),
        all.percentileNs(50),
        all.percentileNs(99));
  }

  private static double rate(List<Span> spans, ToLongFunction<Totals> number) {
    return spans.stream()
        .mapToDouble(span -> number.applyAsLong(span.added()) / span.seconds())
        .sum();
  }

  public Table[] tables() {
    Table ofVolumes = table("MOUNTS");
    volumes.forEach(line -> row(ofVolumes, line.volume(), line.load(), line.mounts()));
    Table ofMounts = table("MOUNT");
    mounts.forEach(
        line -> row(ofMounts, line.volume(), line.load(), line.host() + ":" + line.mountPoint()));
    Table ofReplicas = table("REPLICA");
    replicas.forEach(line -> row(ofReplicas, line.volume(), line.load(), describe(line)));
    return new Table[] {ofVolumes, ofMounts, ofReplicas};
  }

  private static Table table(String subject) {
    return new Table("VOLUME", "OPS/S", "P50", "P99", "READ/S", "WRITTEN/S", subject);
  }

  private static void row(Table table, String volume, Load load, Object subject) {
    if (load == null) {
      table.row(volume, "?", "?", "?", "?", "?", subject);
      return;
    }
    table.row(
        volume,
        (long) Math.ceil(load.operationsPerSecond()),
        duration(load.p50Ns()),
        duration(load.p99Ns()),
        Words.bytes(Math.round(load.readBytesPerSecond())),
        Words.bytes(Math.round(load.writtenBytesPerSecond())),
        subject);
  }

  private static String describe(ReplicaLine line) {
    Heal heal = line.heal();
    String state = line.storage() + " " + line.state();
    return heal.filesFound() == 0
        ? state
        : String.format(
            "%s %d/%d, %s", state, heal.filesDone(), heal.filesFound(), Words.bytes(heal.bytes()));
  }

  private static String duration(long ns) {
    if (ns == 0) {
      return "-";
    }
    return ns < 1_000_000 ? ns / 1000 + " us" : ns / 1_000_000 + " ms";
  }
}
