package io.lockstep.tools.backup;

import io.lockstep.metadata.catalogue.VolumeOperations;
import io.lockstep.tools.UserError;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Optional;
import tools.jackson.databind.JsonNode;

/**
 * A snapshot of restic that Lockstep has made. Its one directory has the name of the volume.
 * Immutable.
 *
 * @param origin the ids of cluster and volume, which no other volume of that name has
 * @param complete whether restic has read all of the volume's snapshot
 * @param spared whether it stays whatever the rules for retention say
 */
public record StoredBackup(
    String id, String volume, String origin, long createdMs, boolean complete, boolean spared) {
  static final String OURS = "lockstep";
  static final String VOLUME = "volume=";
  static final String ORIGIN = "origin=";
  static final String COMPLETE = "complete";
  static final String SPARED = "spared";

  /** Empty if the tags name no valid volume. */
  static Optional<StoredBackup> of(JsonNode snapshot) {
    List<String> tags = snapshot.path("tags").valueStream().map(JsonNode::asString).toList();
    if (VolumeOperations.badName(value(tags, VOLUME)) != null) {
      return Optional.empty();
    }
    long createdMs =
        OffsetDateTime.parse(snapshot.path("time").asString()).toInstant().toEpochMilli();
    return Optional.of(
        new StoredBackup(
            snapshot.path("id").asString(),
            value(tags, VOLUME),
            value(tags, ORIGIN),
            createdMs,
            tags.contains(COMPLETE),
            tags.contains(SPARED)));
  }

  private static String value(List<String> tags, String key) {
    return tags.stream()
        .filter(tag -> tag.startsWith(key))
        .map(tag -> tag.substring(key.length()))
        .findFirst()
        .orElse("");
  }

  public String shortId() {
    return id.substring(0, 8);
  }

  /**
   * The backup to restore. If several volumes had the name, the newest backup may be that of an
   * empty successor, so the user has to choose.
   *
   * @param all oldest first
   * @param id or its beginning; empty = the newest
   */
  public static StoredBackup choose(List<StoredBackup> all, String volume, String id)
      throws UserError {
    List<StoredBackup> found =
        all.stream()
            .filter(each -> each.complete && each.volume.equals(volume) && each.id.startsWith(id))
            .toList();
    if (found.isEmpty()) {
      throw UserError.failed(
          "no complete backup %sof volume \"%s\" (lockstep backup list shows what there is)",
          id.isEmpty() ? "" : id + " ", volume);
    }
    if (!id.isEmpty() && found.size() > 1) {
      throw UserError.failed(
          "the ids of %d backups begin with %s: give more of it", found.size(), id);
    }
    if (found.stream().map(StoredBackup::origin).distinct().count() > 1) {
      throw UserError.failed(
          "several volumes named \"%s\" have backups here: choose one from lockstep backup list, with --backup ID",
          volume);
    }
    return found.getLast();
  }
}
