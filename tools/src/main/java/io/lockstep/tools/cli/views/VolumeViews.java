package io.lockstep.tools.cli.views;

import com.google.protobuf.ByteString;
import io.lockstep.core.MemberMode;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.WideOption;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.posix.Layouts;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Volumes, as JSON and in words that stay short with thousands of replica sets. Immutable. */
public final class VolumeViews {
  private VolumeViews() {}

  public record MemberView(int id, String name, String daemon, String address, String mode) {}

  public record SetView(long set, long epoch, boolean open, List<MemberView> members) {
    public static SetView of(SetConfigMessage set) {
      List<MemberView> members = new ArrayList<>();
      for (MemberMessage member : set.getMembersList()) {
        members.add(
            new MemberView(
                member.getId(),
                Words.name(member.getName(), member.getDaemon()),
                Words.id(member.getDaemon()),
                member.getAddress(),
                Words.mode(member)));
      }
      return new SetView(set.getSet(), set.getEpoch(), set.getOpen(), members);
    }
  }

  public record VolumeView(
      long volume,
      String name,
      String state,
      int replicas,
      int minReplicas,
      long inodes,
      long bytes,
      long quotaBytes,
      long maxFiles,
      long chargedBytes,
      long chargedFiles,
      long liveFiles,
      @Nullable Long takenBytes,
      boolean acl,
      String owner,
      long segmentBytes,
      String diskClass,
      List<BackupViews.BackupView> backups,
      long createdMs,
      List<SetView> sets) {
    public static VolumeView of(VolumeRow row) {
      return new VolumeView(
          row.getVolume(),
          row.getName(),
          BackupViews.state(row),
          row.getReplicas(),
          row.getMinReplicas(),
          row.getInodes(),
          row.getBytes(),
          row.getOptions().getQuotaBytes(),
          row.getOptions().getFilesMax(),
          row.getChargedBytes(),
          row.getChargedFiles(),
          row.getChargedFiles(),
          row.hasTakenBytes() ? row.getTakenBytes() : null,
          row.getOptions().getAcl(),
          row.getOptions().getOwner(),
          Layouts.segmentBytes(row.getOptions()),
          row.getOptions().getDiskClass(),
          row.getBackupsList().stream().map(BackupViews.BackupView::of).toList(),
          row.getCreatedMs(),
          row.getSetsList().stream().map(SetView::of).toList());
    }
  }

  /**
   * Shows a waiting old copy as ERR. The log calls it RW, so that the true disk can return (P30).
   */
  public static VolumeRow withOldCopiesOut(VolumeRow volume, List<DaemonRow> daemons) {
    List<ByteString> old =
        daemons.stream()
            .filter(daemon -> daemon.getDown().getKind() == DownReason.Kind.OLD_COPY)
            .map(DaemonRow::getDaemon)
            .toList();
    VolumeRow.Builder shown = volume.toBuilder();
    shown.getSetsBuilderList().stream()
        .flatMap(set -> set.getMembersBuilderList().stream())
        .filter(member -> old.contains(member.getDaemon()))
        .forEach(member -> member.setMode(MemberMode.ERR.number()));
    return shown.build();
  }

  /** The members of a single set. Of several sets, their number and what is wrong with them. */
  public static String sets(VolumeRow volume) {
    if (volume.getSetsCount() == 1) {
      return Words.modes(volume.getSets(0));
    }
    Map<String, Integer> wrong = new TreeMap<>();
    for (SetConfigMessage set : volume.getSetsList()) {
      for (MemberView member : SetView.of(set).members()) {
        if (!member.mode().equals("RW")) {
          wrong.merge(member.name() + ":" + member.mode(), 1, Integer::sum);
        }
      }
    }
    long closed = volume.getSetsList().stream().filter(set -> !set.getOpen()).count();
    List<String> details = new ArrayList<>(closed == 0 ? List.of() : List.of(closed + " closed"));
    wrong.forEach((what, count) -> details.add(what + " in " + count));
    return volume.getSetsCount() + " sets, " + (details.isEmpty() ? "all RW" : Words.some(details));
  }

  /** Whether the set is open, and all its members are in step. */
  public static boolean isWell(SetConfigMessage set) {
    return set.getOpen() && set.getMembersList().stream().map(Words::mode).allMatch("RW"::equals);
  }

  /** A line for each disk that has replicas of the volume. */
  public static Table disks(VolumeView volume) {
    Map<String, List<String>> modes = new TreeMap<>();
    for (SetView set : volume.sets()) {
      for (MemberView member : set.members()) {
        modes.computeIfAbsent(member.name(), _ -> new ArrayList<>()).add(member.mode());
      }
    }
    Table table = new Table("STORAGE", "REPLICAS", "IN STEP");
    modes.forEach((name, all) -> table.row(name, all.size(), Collections.frequency(all, "RW")));
    return table;
  }

  /** While a set has not reached the volume's numbers (P25), its own follow. */
  private static String replicas(VolumeRow row) {
    String diskClass = row.getOptions().getDiskClass();
    String goal =
        row.getReplicas()
            + " (min "
            + row.getMinReplicas()
            + ")"
            + (diskClass.isEmpty() ? "" : " on " + diskClass);
    return row.getSetsList().stream()
        .filter(set -> set.getOpen() && set.getMinReplicas() < row.getMinReplicas())
        .min(Comparator.comparingLong(VolumeViews::inStep))
        .map(set -> goal + ", so far " + inStep(set) + " (min " + set.getMinReplicas() + ")")
        .orElse(goal);
  }

  private static long inStep(SetConfigMessage set) {
    return set.getMembersList().stream().map(Words::mode).filter("RW"::equals).count();
  }

  /** The room that one replica takes, with all snapshots. */
  public static String taken(VolumeRow row) {
    return row.hasTakenBytes() ? Words.bytes(row.getTakenBytes()) : "-";
  }

  public static Table table(List<VolumeRow> rows, WideOption wide) {
    Table table =
        wide.table(
            List.of("VOLUME", "STATE", "REPLICAS", "FILES", "SIZE", "TAKEN", "SETS"),
            "CREATED",
            "ID");
    for (VolumeRow row : rows) {
      table.row(
          wide.cells(
              List.of(
                  row.getName(),
                  BackupViews.state(row),
                  replicas(row),
                  QuotaViews.files(row),
                  QuotaViews.bytes(row),
                  taken(row),
                  sets(row)),
              Words.time(row.getCreatedMs()),
              row.getVolume()));
    }
    return table;
  }
}
