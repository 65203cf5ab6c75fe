package io.lockstep.tools.cli.views;

import io.lockstep.core.Outcome;
import io.lockstep.core.Totals;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Activity;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListActivity;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/** What the cluster has done between two readings of its totals. Immutable. */
public record TopView(
    List<VolumeLine> volumes,
    List<MountLine> mounts,
    List<ReplicaLine> replicas,
    List<DiskLine> disks) {
  private static final Request LIST =
      Request.newBuilder().setListActivity(ListActivity.getDefaultInstance()).build();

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
  public record Load(
      double operationsPerSecond,
      double readBytesPerSecond,
      double writtenBytesPerSecond,
      long p50Ns,
      long p99Ns) {}

  /** The sum of the mounts whose load is known. */
  public record VolumeLine(String volume, int mounts, Load load) {}

  /** The load is null if the mount is new or has not reported. */
  record MountLine(String volume, String host, String mountPoint, Load load) {}

  /** The load is null if the daemon is new or has not answered. */
  record ReplicaLine(String volume, long set, String storage, String state, Load load, Heal heal) {}

  /** The sum of the replicas on one disk. */
  record DiskLine(String storage, List<String> volumes, String state, Load load, Heal heal) {}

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

  /** Asks the master and the storage daemons for their totals. */
  public static Reading read(AdminConnection connection, ClusterStatusReply status) throws Outcome {
    Map<String, CompletableFuture<Reply>> asked = new HashMap<>();
    for (DaemonRow daemon : status.getDaemonsList()) {
      if (daemon.getAlive()) {
        String address = daemon.getAddress();
        asked.put(address, Calls.async(connection.peer(address), LIST, Probe.ANSWER_NS));
      }
    }
    Reply mounts = connection.ask(LIST, ClusterOptions.ASK_NS);
    Map<String, Map<Long, Activity>> replicas = new HashMap<>();
    // A daemon that does not answer has no rows in its reply.
    asked.forEach(
        (address, reply) -> replicas.put(address, reply.join().getListActivity().getRowsMap()));
    return new Reading(status, mounts.getListActivity().getRowsMap(), replicas);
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
    Map<String, List<HealViews.MemberView>> byDisk = new TreeMap<>();
    for (HealViews.MemberView member : HealViews.view(after.status(), null).members()) {
      byDisk.computeIfAbsent(member.name(), _ -> new ArrayList<>()).add(member);
      Load load = Span.between(before.of(member), after.of(member)).map(Span::load).orElse(null);
      Heal heal = new Heal(member.healDone(), member.healTotal(), member.healBytes());
      replicas.add(
          new ReplicaLine(
              member.volume(), member.set(), member.name(), member.state(), load, heal));
    }
    replicas.sort(Comparator.comparing(ReplicaLine::volume).thenComparing(ReplicaLine::storage));
    List<DiskLine> disks =
        byDisk.values().stream().map(members -> disk(members, before, after)).toList();
    return new TopView(volumes, mounts, replicas, disks);
  }

  private static DiskLine disk(List<HealViews.MemberView> members, Reading before, Reading after) {
    List<Span> spans =
        members.stream()
            .flatMap(member -> Span.between(before.of(member), after.of(member)).stream())
            .toList();
    String wrong =
        members.stream()
            .map(HealViews.MemberView::state)
            .filter(state -> !state.equals("clean"))
            .distinct()
            .sorted()
            .collect(Collectors.joining(", "));
    return new DiskLine(
        members.getFirst().name(),
        members.stream().map(HealViews.MemberView::volume).distinct().toList(),
        wrong.isEmpty() ? "clean" : wrong,
        spans.isEmpty() ? null : sum(spans),
        new Heal(
            members.stream().mapToLong(HealViews.MemberView::healDone).sum(),
            members.stream().mapToLong(HealViews.MemberView::healTotal).sum(),
            members.stream().mapToLong(HealViews.MemberView::healBytes).sum()));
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
    Table ofDisks = table("STORAGE");
    for (DiskLine line : disks) {
      int count = line.volumes().size();
      row(
          ofDisks,
          count == 1 ? line.volumes().getFirst() : count + " volumes",
          line.load(),
          describe(line));
    }
    return new Table[] {ofVolumes, ofMounts, ofDisks};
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

  private static String describe(DiskLine line) {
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
