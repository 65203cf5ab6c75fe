package io.lockstep.tools.cli.views;

import com.google.protobuf.ByteString;
import io.lockstep.tools.cli.options.VolumePath;
import io.lockstep.tools.cluster.NameService;
import io.lockstep.wire.NameText;
import io.lockstep.wire.message.SurveySpaceReply;
import io.lockstep.wire.message.SurveySpaceReply.Growth;
import io.lockstep.wire.message.SurveySpaceReply.Owner;
import io.lockstep.wire.message.SurveySpaceReply.Row;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What fills a directory, as {@code du --output json} and the console show it. Immutable.
 *
 * @param surveyedMs since 1970
 * @param current whether the volume has not changed since the survey
 * @param growthMs the time that each growth covers; 0 = there is no earlier survey
 * @param entryCount of the directory, of which {@code entries} are the largest
 * @param volume null for a directory below the root
 */
public record SpaceView(
    long surveyedMs,
    long ageMs,
    boolean current,
    long growthMs,
    SpaceRow total,
    long entryCount,
    List<SpaceRow> entries,
    List<SpaceRow> largestFiles,
    @Nullable VolumeSpace volume) {

  /**
   * A file or directory. Immutable.
   *
   * @param path that begins with the volume, with the escapes of {@link NameText}
   * @param user the name of the uid on this machine, if it has one
   */
  public record SpaceRow(
      String path,
      String type,
      long uid,
      @Nullable String user,
      long bytes,
      long files,
      @Nullable SpaceGrowth growth) {}

  /** Immutable. */
  public record SpaceGrowth(long bytes, boolean atLeast) {}

  /** A user or group. Immutable. */
  public record OwnerSpace(
      long id, @Nullable String name, long bytes, long files, @Nullable SpaceGrowth growth) {}

  /** What is known only of a whole volume; see {@code space.proto}. Immutable. */
  public record VolumeSpace(
      List<OwnerSpace> users,
      List<OwnerSpace> groups,
      boolean ownersMissing,
      long snapshotBytes,
      long snapshotBytesMax,
      long deletedBytes) {}

  /** Asks this machine for the names of the owners. */
  public static SpaceView of(VolumePath path, SurveySpaceReply reply, long nowMs) {
    SurveySpaceReply.WholeVolume whole = reply.getWhole();
    Map<Long, String> users =
        names(
            NameService.USERS,
            Stream.concat(
                Stream.of(
                        List.of(reply.getTotal()),
                        reply.getEntriesList(),
                        reply.getLargestFilesList())
                    .flatMap(List::stream)
                    .map(Row::getUid),
                whole.getUsersList().stream().map(Owner::getId)));
    Map<Long, String> groups =
        names(NameService.GROUPS, whole.getGroupsList().stream().map(Owner::getId));
    return new SpaceView(
        nowMs - reply.getAgeMs(),
        reply.getAgeMs(),
        reply.getCurrent(),
        reply.getGrowthMs(),
        row(path.text(), reply.getTotal(), users),
        reply.getEntryCount(),
        reply.getEntriesList().stream()
            .map(entry -> row(path.child(entry.getName()).text(), entry, users))
            .toList(),
        reply.getLargestFilesList().stream()
            .map(file -> row(fromRoot(path.volume(), file.getName()), file, users))
            .toList(),
        reply.hasWhole()
            ? new VolumeSpace(
                owners(whole.getUsersList(), users),
                owners(whole.getGroupsList(), groups),
                whole.getOwnersMissing(),
                whole.getSnapshotBytes(),
                whole.getSnapshotBytesMax(),
                whole.getDeletedBytes())
            : null);
  }

  private static Map<Long, String> names(NameService service, Stream<Integer> ids) {
    return service.names(ids.distinct().map(Integer::toUnsignedLong).toList());
  }

  /** A path whose beginning is not known begins with dots. */
  private static String fromRoot(String volume, ByteString path) {
    String text = NameText.of(path);
    return volume + (text.startsWith("/") ? "" : "/") + text;
  }

  private static SpaceRow row(String path, Row row, Map<Long, String> users) {
    long uid = Integer.toUnsignedLong(row.getUid());
    return new SpaceRow(
        path,
        row.getType().name().toLowerCase(Locale.ROOT),
        uid,
        users.get(uid),
        row.getBytes(),
        row.getFiles(),
        row.hasGrowth() ? growth(row.getGrowth()) : null);
  }

  private static List<OwnerSpace> owners(List<Owner> owners, Map<Long, String> names) {
    return owners.stream()
        .map(owner ->
            new OwnerSpace(
                Integer.toUnsignedLong(owner.getId()),
                names.get(Integer.toUnsignedLong(owner.getId())),
                owner.getBytes(),
                owner.getFiles(),
                owner.hasGrowth() ? growth(owner.getGrowth()) : null))
        .toList();
  }

  private static SpaceGrowth growth(Growth growth) {
    return new SpaceGrowth(growth.getBytes(), growth.getAtLeast());
  }
}
