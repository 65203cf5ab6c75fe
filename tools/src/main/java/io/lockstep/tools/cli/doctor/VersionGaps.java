package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Build;
import io.lockstep.core.Shell;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.MasterViews.MasterView;
import io.lockstep.tools.cli.views.MirrorViews;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRow;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** Finds the processes of a cluster that run an older version than another one. Immutable. */
public final class VersionGaps {
  private static final Pattern NUMBER = Pattern.compile("\\d{1,9}");
  private static final Pattern DIGEST = Pattern.compile("\\.[0-9a-f]{8}$");
  private static final String RESTART =
      "install that version on its machine, then stop this process and start it again";

  /** A process that says which version it runs. Immutable. */
  private record Running(String name, String version, String upgrade) {
    /** Equal for builds of the same sources, whatever their times. */
    String sources() {
      return DIGEST.matcher(version).results().map(MatchResult::group).findAny().orElse(version);
    }

    int[] numbers() {
      return NUMBER
          .matcher(version)
          .results()
          .mapToInt(each -> Integer.parseInt(each.group()))
          .toArray();
    }
  }

  private VersionGaps() {}

  public static List<Finding> of(ClusterStatusReply status, List<MasterView> masters) {
    List<Running> all = new ArrayList<>();
    masters.forEach(master -> all.add(new Running(master.named(), master.version(), RESTART)));
    for (DaemonRow row : status.getDaemonsList()) {
      if (row.getAlive()) {
        all.add(
            new Running(
                Words.name(row.getName(), row.getDaemon()),
                Build.parse(row.getVersion()).version(),
                RESTART));
      }
    }
    for (SessionRow row : status.getSessionsList()) {
      if (row.getKind() == SessionKind.MIRROR_WRITER) {
        all.add(
            new Running(
                "the mirror service on " + row.getHost(),
                Build.parse(row.getVersion()).version(),
                RESTART));
      }
      if (MirrorViews.isOfService(row)) {
        // The source's version need not be that of its mirror.
        continue;
      }
      String upgrade =
          "install that version on "
              + row.getHost()
              + ", then unmount and mount again; or, if it has -o handover: lockstep mount upgrade "
              + Shell.quote(row.getMountPoint());
      all.add(
          new Running(
              "the mount on " + row.getMountPoint(),
              Build.parse(row.getVersion()).version(),
              upgrade));
    }
    all.removeIf(each -> each.version.isEmpty());
    Comparator<Running> order = Comparator.comparing(Running::numbers, Arrays::compare);
    Running newest = all.stream().max(order).orElse(null);
    return all.stream()
        .filter(each -> !each.sources().equals(newest.sources()))
        .map(each ->
            new Finding(
                each.name,
                "runs version " + each.version,
                "an upgrade is not finished: " + newest.name + " runs " + newest.version,
                each.upgrade))
        .toList();
  }
}
