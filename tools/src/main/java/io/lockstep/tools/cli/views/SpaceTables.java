package io.lockstep.tools.cli.views;

import io.lockstep.core.Phrases;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.SpaceView.OwnerSpace;
import io.lockstep.tools.cli.views.SpaceView.SpaceGrowth;
import io.lockstep.tools.cli.views.SpaceView.SpaceRow;
import io.lockstep.tools.cli.views.SpaceView.VolumeSpace;
import java.io.PrintWriter;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Prints a {@link SpaceView} for people. Immutable. */
public record SpaceTables(SpaceView view) {
  public void print(PrintWriter out) {
    SpaceRow total = view.total();
    out.println(
        "%s has %s in %d %s%s"
            .formatted(
                total.path(),
                Words.bytes(total.bytes()),
                total.files(),
                total.files() == 1 ? "file" : "files",
                total.growth() == null
                    ? ""
                    : " (" + growth(total.growth()) + " in " + growthTime() + ")"));
    out.println(
        "surveyed "
            + Phrases.duration(view.ageMs())
            + (view.current()
                ? " ago, and unchanged since"
                : " ago; the volume has changed since, and --now looks again"));
    print(out, entries());
    print(out, rows("LARGEST FILES", view.largestFiles()));
    VolumeSpace volume = view.volume();
    if (volume != null) {
      print(out, owners("USER", volume.users()));
      print(out, owners("GROUP", volume.groups()));
      printRest(out, volume);
    }
    out.flush();
  }

  private static void print(PrintWriter out, Table table) {
    if (!table.isEmpty()) {
      out.println();
      table.print(out);
    }
  }

  private static void printRest(PrintWriter out, VolumeSpace volume) {
    out.println();
    if (volume.ownersMissing()) {
      out.println("some owners are missing: the volume has more than a survey counts");
    }
    out.println(
        "only in snapshots: "
            + (volume.snapshotBytesMax() == 0
                ? "nothing"
                : "about " + Words.bytes(volume.snapshotBytes())));
    if (volume.deletedBytes() > 0) {
      out.println(
          "deleted, but still open or not freed yet: " + Words.bytes(volume.deletedBytes()));
    }
  }

  private Table entries() {
    Table table = rows("LARGEST ENTRIES", view.entries());
    long more = view.entryCount() - view.entries().size();
    if (more > 0) {
      long shown = view.entries().stream().mapToLong(SpaceRow::bytes).sum();
      table.row(Words.bytes(view.total().bytes() - shown), "", "", "", "and " + more + " more");
    }
    return table;
  }

  private Table rows(String title, List<SpaceRow> rows) {
    Table table = new Table("SIZE", growthTitle(), "FILES", "USER", title);
    for (SpaceRow row : rows) {
      table.row(
          Words.bytes(row.bytes()),
          growth(row.growth()),
          row.files(),
          row.user() == null ? row.uid() : row.user(),
          row.path() + (row.type().equals("directory") ? "/" : ""));
    }
    return table;
  }

  private Table owners(String title, List<OwnerSpace> owners) {
    Table table = new Table("SIZE", growthTitle(), "FILES", title);
    for (OwnerSpace owner : owners) {
      table.row(
          Words.bytes(owner.bytes()),
          growth(owner.growth()),
          owner.files(),
          owner.name() == null ? owner.id() : owner.name());
    }
    return table;
  }

  private String growthTime() {
    return Phrases.duration(view.growthMs());
  }

  private String growthTitle() {
    return view.growthMs() == 0 ? "GROWTH" : "IN " + growthTime();
  }

  private static String growth(@Nullable SpaceGrowth growth) {
    if (growth == null) {
      return "-";
    }
    String sign = growth.bytes() < 0 ? "-" : "+";
    return sign + Words.bytes(Math.abs(growth.bytes())) + (growth.atLeast() ? " or more" : "");
  }
}
