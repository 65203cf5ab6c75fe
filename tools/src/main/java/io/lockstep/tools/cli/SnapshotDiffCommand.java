package io.lockstep.tools.cli;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.namespace.DiffCursor;
import io.lockstep.metadata.namespace.RenameCursor;
import io.lockstep.metadata.namespace.RenameCursor.Line;
import io.lockstep.metadata.namespace.SnapshotDiff;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.options.VolumeSnapshots;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.records.Json;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DiffSnapshots;
import io.lockstep.wire.message.DiffSnapshotsReply.Row;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.ListChanges;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.core.JsonGenerator;

/**
 * {@code lockstep snapshot diff}. Prints as it goes, so a diff of any size fits. Confined to the
 * main thread.
 */
@Command(
    name = "diff",
    description = {
      "Lists the paths that were added, changed and removed between two snapshots.",
      "Without --renames, a renamed file is listed as removed and added."
    },
    footer = {"", "Example: lockstep snapshot diff photos monday tuesday"})
final class SnapshotDiffCommand implements Callable<Integer> {
  /** A longer diff is sorted in parts of this size. */
  private static final int SORTED_MAX = 10_000;

  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Parameters(index = "0", paramLabel = "VOLUME", description = "name of the volume")
  private VolumeName volume;

  @Parameters(index = "1", paramLabel = "A", description = "the snapshot to compare from")
  private String from;

  @Parameters(
      index = "2",
      arity = "0..1",
      paramLabel = "B",
      description = "the snapshot to compare to (default: the volume as it is now)")
  private String to;

  @Option(
      names = "--renames",
      description = "list a moved file or tree as renamed; B must be the later snapshot")
  private boolean renames;

  @Option(names = "--bytes", description = "tell how much of each changed file differs; needs B")
  private boolean bytes;

  /** Gives some more lines, perhaps none; null at the end. */
  private interface Source {
    @Nullable List<Line> next() throws Outcome;
  }

  /** Prints a line, with its changed bytes if they were counted. */
  private interface Printer {
    void print(Line line, OptionalLong changedBytes) throws IOException;
  }

  @Override
  public Integer call() throws UserError, Outcome, IOException {
    if (to == null && (renames || bytes)) {
      throw UserError.misuse(
          "%s compares two snapshots: make the second with lockstep snapshot create %s NAME",
          renames ? "--renames" : "--bytes", volume.text());
    }
    ClusterAddress address = cluster.find();
    try (AdminConnection connection = cluster.connect(address)) {
      VolumeSnapshots snapshots = new VolumeSnapshots(connection, volume);
      SnapshotRow first = snapshots.find(from);
      SnapshotRow second = to == null ? SnapshotRow.getDefaultInstance() : snapshots.find(to);
      Source source =
          renames ? byInode(snapshots, first, second) : byPath(snapshots, first, second);
      try (ChangedBytes counter =
          bytes ? new ChangedBytes(address, volume.text(), first, second) : null) {
        if (output.isJson()) {
          printJson(source, counter);
        } else {
          print(source, counter, this::printText);
        }
      }
    }
    output.out().flush();
    return 0;
  }

  private Source byInode(VolumeSnapshots snapshots, SnapshotRow first, SnapshotRow second) {
    RenameCursor cursor =
        new RenameCursor(
            page -> snapshots.ask(Request.newBuilder().setListChanges(page)).getListChanges(),
            ListChanges.newBuilder()
                .setVolume(volume.text())
                .setBase(first.getSlot())
                .setTarget(second.getSlot())
                .build());
    return () -> cursor.hasNext() ? cursor.next() : null;
  }

  private Source byPath(VolumeSnapshots snapshots, SnapshotRow first, SnapshotRow second) {
    DiffCursor cursor =
        new DiffCursor(
            page -> snapshots.ask(Request.newBuilder().setDiffSnapshots(page)).getDiffSnapshots(),
            DiffSnapshots.newBuilder()
                .setVolume(volume.text())
                .setFrom(first.getSlot())
                .setTo(second.getSlot())
                .build());
    return () -> cursor.hasNext() ? lines(cursor.next(), snapshots) : null;
  }

  private List<Line> lines(List<Row> rows, VolumeSnapshots snapshots) throws Outcome {
    List<Line> lines = new ArrayList<>();
    for (Row row : rows) {
      if (SnapshotDiff.differ(row.getFrom(), row.getTo())
          || (to == null && isBeingWritten(row.getFrom(), snapshots))) {
        lines.add(
            new Line(
                row.getPath(),
                row.hasFrom() ? row.getFrom() : null,
                row.hasTo() ? row.getTo() : null,
                ByteString.EMPTY));
      }
    }
    return lines;
  }

  private void print(Source source, @Nullable ChangedBytes counter, Printer printer)
      throws Outcome, IOException {
    List<Line> page = List.of();
    while (page != null && !output.out().checkError()) {
      List<Line> lines = new ArrayList<>();
      while (lines.size() < SORTED_MAX && (page = source.next()) != null) {
        lines.addAll(page);
      }
      lines.sort(Comparator.comparing(Line::path, ByteString.unsignedLexicographicalComparator()));
      for (Line line : lines) {
        boolean counts =
            counter != null
                && change(line).equals("changed")
                && line.from().getType() == FileType.REGULAR
                && line.to().getType() == FileType.REGULAR;
        printer.print(
            line,
            counts ? OptionalLong.of(counter.count(line.from(), line.to())) : OptionalLong.empty());
        if (counts) {
          // Counting may take long, so each line shows how far it is.
          output.out().flush();
        }
      }
    }
  }

  private static String change(Line line) {
    if (line.from() == null || line.to() == null) {
      return line.to() == null ? "removed" : "added";
    }
    return line.formerPath().isEmpty() ? "changed" : "renamed";
  }

  private void printText(Line line, OptionalLong changedBytes) {
    String former = line.formerPath().isEmpty() ? "" : line.formerPath().toStringUtf8() + " -> ";
    String count = changedBytes.isPresent() ? Words.bytes(changedBytes.getAsLong()) : "";
    output
        .out()
        .printf(
            "%-8s %s%s%n",
            change(line),
            bytes ? "%10s  ".formatted(count) : "",
            Words.oneLine(former + line.path().toStringUtf8()));
  }

  private void printJson(Source source, @Nullable ChangedBytes counter)
      throws Outcome, IOException {
    JsonGenerator json = Json.MAPPER.writerWithDefaultPrettyPrinter().createGenerator(output.out());
    json.writeStartArray();
    print(
        source,
        counter,
        (line, changedBytes) -> {
          json.writeStartObject();
          json.writeStringProperty("change", change(line));
          writePath(json, "path", line.path());
          if (!line.formerPath().isEmpty()) {
            writePath(json, "formerPath", line.formerPath());
          }
          FileType type = (line.to() == null ? line.from() : line.to()).getType();
          json.writeStringProperty("type", type.name().toLowerCase(Locale.ROOT));
          if (changedBytes.isPresent()) {
            json.writeNumberProperty("changedBytes", changedBytes.getAsLong());
          }
          json.writeEndObject();
        });
    json.writeEndArray();
    json.writeRaw('\n');
    json.flush();
  }

  private static void writePath(JsonGenerator json, String key, ByteString path) {
    json.writeStringProperty(key, path.toStringUtf8());
    if (!path.isValidUtf8()) {
      json.writeBinaryProperty(key + "Base64", path.toByteArray());
    }
  }

  /** For this question, the master asks the mount that holds the file. */
  private static boolean isBeingWritten(Attributes file, VolumeSnapshots snapshots) throws Outcome {
    try {
      Attributes now =
          snapshots
              .ask(
                  Request.newBuilder()
                      .setGetAttributes(GetAttributes.newBuilder().setInode(file.getInode())))
              .getAttributes()
              .getAttributes();
      return SnapshotDiff.differ(file, now);
    } catch (Outcome e) {
      if (e.code() == ErrorCode.NOT_FOUND) {
        return true;
      }
      throw e;
    }
  }
}
