package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.catalogue.BackupOperations;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.KnownWrongSizes;
import io.lockstep.tools.cluster.RootOwner;
import io.lockstep.wire.message.BackupRow;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.NoteBackup;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import tools.jackson.databind.JsonNode;

/**
 * Makes one backup: a snapshot, its mount, and a run of restic. restic also saves what it could
 * read only in part, so a backup counts only once it has the tag {@code complete} (P24). The
 * masters learn how the run has ended. Confined to the thread of its job.
 */
public final class BackupRun {
  private static final String SNAPSHOT = BackupOperations.SNAPSHOT_PREFIX;

  /** Longer than a run on another machine needs to mount its snapshot. */
  private static final long MOUNTED_MS = TimeUnit.MINUTES.toMillis(3);

  /** So many scheduled runs read all stored data once. */
  private static final int CHECK_PARTS = 30;

  private static final int FAILURE_CHARS_MAX = 600;

  /**
   * @param addedBytes before compression
   */
  public record Result(
      String id,
      String volume,
      String target,
      long newFiles,
      long changedFiles,
      long unchangedFiles,
      long addedBytes) {}

  private final ClusterAccess cluster;
  private final BackupJob job;
  private final Messages messages;
  private final ClusterStatusReply status;
  private final VolumeRow volume;
  private final String origin;

  /** What the masters knew of this target before the run. */
  private final BackupRow known;

  public BackupRun(ClusterAccess cluster, BackupJob job, Messages messages)
      throws UserError, Outcome {
    this.cluster = cluster;
    this.job = job;
    this.messages = messages;
    this.status = cluster.status();
    this.volume =
        ClusterAccess.volume(status, job.volume())
            .orElseThrow(() ->
                UserError.failed(
                    "no volume \"%s\" (lockstep volume list shows what there is)", job.volume()));
    this.origin = String.format("%016x-%d", status.getCluster(), volume.getVolume());
    this.known =
        volume.getBackupsList().stream()
            .filter(row -> row.getTarget().equals(job.target().location()))
            .findFirst()
            .orElse(BackupRow.getDefaultInstance());
  }

  /** Empty if the job has a schedule, and no backup is due. */
  public Optional<Result> run() throws UserError, IOException, Outcome {
    if (job.everySeconds() != 0 && job.everySeconds() != known.getEverySeconds()) {
      note(NoteBackup.newBuilder().setEverySeconds(job.everySeconds()));
    }
    if (!job.isDue(known, System.currentTimeMillis())) {
      return Optional.empty();
    }
    try (Workspace workspace =
        Workspace.take(
            ClusterDirectory.state().resolve("backup").resolve(origin),
            "backup of " + job.volume())) {
      try {
        return Optional.of(backUp(workspace));
      } catch (UserError | IOException | Outcome e) {
        noteFailure(e instanceof IOException failure ? IoReason.withFile(failure) : e.getMessage());
        throw e;
      }
    }
  }

  private Result backUp(Workspace workspace) throws UserError, IOException, Outcome {
    String snapshot = snapshotAt(PrivateMount.place(workspace, job.volume()));
    deleteAbandoned(snapshot);
    KnownWrongSizes.of(status, job.volume()).maybeWarn("backup", messages.notes());
    Repository repository = new Repository(job.target(), messages);
    List<StoredBackup> before = open(repository);
    SnapshotRow existing = existingSnapshot();
    long snapshotMs = job.snapshot().isEmpty() ? 0 : existing.getCreatedMs();
    // Stays if this run fails or is killed, and may thus leave data that no backup uses.
    Path unfinished =
        workspace.file(
            "unfinished-" + UUID.nameUUIDFromBytes(job.target().location().getBytes(UTF_8)));
    boolean leftovers = Files.exists(unfinished);
    Files.write(unfinished, new byte[0]);
    JsonNode summary =
        storeWithRoom(repository, workspace, snapshot, existing.getName(), snapshotMs, before);
    List<StoredBackup> after = repository.list();
    StoredBackup made =
        newest(after.stream().filter(each -> !before.contains(each)).toList())
            .orElseThrow(() ->
                UserError.failed("the new backup has vanished from %s", job.target().location()));
    note(NoteBackup.newBuilder().setSucceeded(true).setSnapshotMs(snapshotMs));
    try {
      maintain(repository, before.stream().filter(after::contains).toList(), leftovers);
      Files.delete(unfinished);
      if (snapshotMs != 0 && !job.keep().isEmpty() && !repository.list().contains(made)) {
        throw UserError.failed("no rule keeps one of its date: repeat this without --keep options");
      }
    } catch (UserError e) {
      throw UserError.failed("backup %s was made, but %s", made.shortId(), e.getMessage());
    }
    return new Result(
        made.id(),
        job.volume(),
        job.target().location(),
        summary.path("files_new").asLong(),
        summary.path("files_changed").asLong(),
        summary.path("files_unmodified").asLong(),
        summary.path("data_added").asLong());
  }

  /** If the target is full, frees what the rules allow, and tries once more. */
  private JsonNode storeWithRoom(
      Repository repository,
      Workspace workspace,
      String snapshot,
      String existing,
      long snapshotMs,
      List<StoredBackup> before)
      throws UserError, IOException, Outcome {
    for (boolean last = false; ; last = true) {
      try {
        repository.reserve().ifPresent(SpaceReserve::tryFill);
        JsonNode summary =
            existing.isEmpty()
                ? storeNewSnapshot(repository, workspace, snapshot, newest(before))
                : store(repository, workspace, existing, snapshotMs, newest(before));
        repository.markComplete(summary.path("snapshot_id").asString());
        return summary;
      } catch (UserError e) {
        if (!Symptom.FULL.isIn(e.getMessage())) {
          throw e;
        }
        // Also after the last try, whose data would keep the target full for others.
        makeRoom(repository);
        if (last) {
          throw UserError.failed(
              "%s; give the target more space, or keep fewer backups", e.getMessage());
        }
        workspace.empty();
      }
    }
  }

  private JsonNode storeNewSnapshot(
      Repository repository, Workspace workspace, String snapshot, Optional<StoredBackup> parent)
      throws UserError, IOException, Outcome {
    try {
      messages.progress().accept("making a snapshot of " + job.volume());
      cluster.createSnapshot(job.volume(), snapshot);
      return store(repository, workspace, snapshot, 0, parent);
    } finally {
      cluster.deleteSnapshot(job.volume(), snapshot);
    }
  }

  /** Applies the rules to the backups that there are. Each rule keeps the newest one. */
  private void makeRoom(Repository repository) throws UserError, IOException, Outcome {
    messages.notes().accept(job.target().location() + " is full: freeing what is not kept");
    if (repository.reserve().isPresent()) {
      repository.reserve().get().release();
    }
    try {
      removeOld(repository, repository.list(), /* prune= */ false);
      repository.prune(/* repack= */ false);
      try {
        repository.prune(/* repack= */ true);
      } catch (UserError e) {
        if (!Symptom.FULL.isIn(e.getMessage())) {
          throw e;
        }
        repository.prune(/* repack= */ false);
      }
    } finally {
      repository.reserve().ifPresent(SpaceReserve::tryFill);
    }
  }

  /**
   * The snapshot that the job names, or else the newest pair of a mirror (P51). The default
   * instance if the run makes its own.
   */
  private SnapshotRow existingSnapshot() throws UserError, Outcome {
    if (job.snapshot().isEmpty() && volume.getMirror()) {
      return cluster.snapshots(job.volume()).stream()
          .filter(row -> row.getState().equals("READY") && row.getPair().getCommittedMs() != 0)
          .reduce((_, newer) -> newer)
          .orElseThrow(() ->
              UserError.failed(
                  "mirror %s has no whole copy yet: see lockstep mirror status", job.volume()));
    }
    if (job.snapshot().isEmpty()) {
      return SnapshotRow.getDefaultInstance();
    }
    for (SnapshotRow row : cluster.snapshots(job.volume())) {
      if (row.getName().equals(job.snapshot())) {
        return row;
      }
    }
    throw UserError.failed(
        "no snapshot \"%s\" (lockstep snapshot list %s shows what there is)",
        job.snapshot(), job.volume());
  }

  /** The name of a snapshot says which mount uses it. */
  private static String snapshotAt(String place) {
    return SNAPSHOT + UUID.nameUUIDFromBytes(place.getBytes(UTF_8));
  }

  private void deleteAbandoned(String own) throws Outcome {
    List<String> used = ClusterAccess.places(status).stream().map(BackupRun::snapshotAt).toList();
    for (SnapshotRow row : cluster.snapshots(job.volume())) {
      boolean abandoned =
          row.getName().matches(SNAPSHOT + "[0-9a-f-]{36}")
              && !used.contains(row.getName())
              && System.currentTimeMillis() - row.getCreatedMs() > MOUNTED_MS;
      if (abandoned || row.getName().equals(own)) {
        cluster.deleteSnapshot(job.volume(), row.getName());
      }
    }
  }

  /**
   * Makes a repository at the first backup only. Later, its absence means that a disk is not
   * mounted.
   */
  private List<StoredBackup> open(Repository repository) throws UserError, IOException {
    Optional<List<StoredBackup>> found = repository.tryList();
    if (found.isEmpty() && known.getSucceededMs() != 0) {
      throw UserError.failed(
          "the backups in %s are gone: is its disk mounted? To begin anew there: lockstep backup unwatch %s --to %s",
          known.getTarget(), job.volume(), Shell.quote(known.getTarget()));
    }
    if (found.isEmpty()) {
      repository.init();
    }
    return found.orElse(List.of());
  }

  private Optional<StoredBackup> newest(List<StoredBackup> all) {
    return all.stream()
        .filter(each -> each.complete() && each.origin().equals(origin))
        .reduce((_, newer) -> newer);
  }

  private JsonNode store(
      Repository repository,
      Workspace workspace,
      String snapshot,
      long snapshotMs,
      Optional<StoredBackup> parent)
      throws UserError, IOException, Outcome {
    List<String> tags =
        new ArrayList<>(
            List.of(
                StoredBackup.OURS,
                StoredBackup.VOLUME + job.volume(),
                StoredBackup.ORIGIN + origin));
    if (job.isSpared()) {
      tags.add(StoredBackup.SPARED);
    }
    try (PrivateMount mount =
        new PrivateMount(cluster, job.volume() + "@" + snapshot, workspace, job.volume())) {
      messages.progress().accept("storing it in " + job.target().location());
      JsonNode summary = repository.store(mount, tags, snapshotMs, parent);
      if (RootOwner.ofThisUser().getUid() != 0) {
        messages
            .notes()
            .accept("extended attributes named trusted.* are left out: only root sees them");
      }
      if (mount.report().getBinaryLinks() > 0 && !repository.keepsBinaryLinks()) {
        messages
            .notes()
            .accept(
                "the targets of some symbolic links are not UTF-8, and this restic garbles them: use restic 0.17 or newer");
      }
      if (cluster.snapshots(job.volume()).stream()
          .noneMatch(row -> row.getName().equals(snapshot))) {
        throw UserError.failed("snapshot %s was deleted during the backup", snapshot);
      }
      return summary;
    }
  }

  private void maintain(Repository repository, List<StoredBackup> before, boolean leftovers)
      throws UserError, IOException, Outcome {
    try {
      removeOld(repository, before, /* prune= */ !leftovers);
      if (leftovers) {
        repository.prune(/* repack= */ true);
      }
      repository.reserve().ifPresent(SpaceReserve::tryFill);
    } catch (UserError e) {
      if (!Symptom.FULL.isIn(e.getMessage())) {
        throw e;
      }
      makeRoom(repository);
    }
  }

  /** Old backups are removed only while the target is not known to be damaged. */
  private void removeOld(Repository repository, List<StoredBackup> before, boolean prune)
      throws UserError, IOException, Outcome {
    repository.forget(
        before.stream().filter(each -> !each.complete() && each.origin().equals(origin)).toList());
    if (known.getDamaged()) {
      check(repository, 1, 1);
    } else if (job.everySeconds() != 0) {
      check(repository, 1 + job.interval(System.currentTimeMillis()) % CHECK_PARTS, CHECK_PARTS);
    }
    if (!job.keep().isEmpty()) {
      messages.progress().accept("removing old backups");
      // A schedule deletes one each time, which is no news.
      long had = job.everySeconds() == 0 ? complete(repository) : 0;
      repository.retain(origin, job.keep(), prune);
      long removed = had == 0 ? 0 : had - complete(repository);
      if (removed > 0) {
        messages
            .notes()
            .accept(
                "the keep options have deleted %d of the volume's %d backups for good"
                    .formatted(removed, had));
      }
    }
  }

  private long complete(Repository repository) throws UserError, IOException {
    return repository.list().stream()
        .filter(each -> each.complete() && each.origin().equals(origin))
        .count();
  }

  private void check(Repository repository, long part, int parts)
      throws UserError, IOException, Outcome {
    Optional<UserError> damage = repository.findDamage(part, parts);
    note(NoteBackup.newBuilder().setDamaged(damage.isPresent()));
    if (damage.isPresent()) {
      throw damage.get();
    }
  }

  private void noteFailure(String why) {
    try {
      note(
          NoteBackup.newBuilder()
              .setFailure(why.substring(0, Math.min(why.length(), FAILURE_CHARS_MAX))));
    } catch (Outcome e) {
      messages.notes().accept("the masters were not told of the failure: " + e.getMessage());
    }
  }

  private void note(NoteBackup.Builder note) throws Outcome {
    cluster.ask(
        Request.newBuilder()
            .setNoteBackup(note.setVolume(volume.getVolume()).setTarget(job.target().location())));
  }
}
