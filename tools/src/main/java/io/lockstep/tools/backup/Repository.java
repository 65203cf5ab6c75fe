package io.lockstep.tools.backup;

import io.lockstep.core.DurableFiles;
import io.lockstep.tools.UserError;
import io.lockstep.tools.backup.Restic.Call;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** The backups in one target. Confined to the thread of its job. */
public final class Repository {

  private static final String ABSENT =
      ".*(open config file.*(no such file|key does not exist)|bucket does not exist).*";

  /** What a new disk has, or a {@code restic init} that was killed. */
  private static final Set<String> HARMLESS =
      Set.of("lost+found", "data", "index", "keys", "locks", "snapshots");

  private final Target target;
  private final Messages messages;
  private final Restic restic;

  public Repository(Target target, Messages messages) throws UserError, IOException {
    this.target = target;
    this.messages = messages;
    this.restic = new Restic(target, messages.notes());
  }

  /** Oldest first, also those that are not complete. */
  public List<StoredBackup> list() throws UserError, IOException {
    return tryList()
        .orElseThrow(() ->
            UserError.failed(
                "there are no backups in %s: is the name right, and its disk mounted?",
                target.location()));
  }

  /** Empty if the target has no repository. */
  Optional<List<StoredBackup>> tryList() throws UserError, IOException {
    List<StoredBackup> found = new ArrayList<>();
    Call call =
        Call.brief(
            List.of("snapshots", "--json", "--tag", StoredBackup.OURS),
            line -> Restic.json(line).forEach(each -> StoredBackup.of(each).ifPresent(found::add)));
    Restic.Ended ended = restic.tryRun(call);
    if (ended.exitCode() != 0 && ended.errors().matches(ABSENT)) {
      return Optional.empty();
    }
    restic.check("snapshots", ended);
    if (ended.errors().matches("(?i).*(could not load|failed to load|ignoring).*")) {
      messages.notes().accept("a backup cannot be read: " + ended.errors());
    }
    found.sort(Comparator.comparingLong(StoredBackup::createdMs));
    return Optional.of(found);
  }

  void init() throws UserError, IOException {
    Path directory = target.directory().orElse(null);
    if (directory != null && Files.exists(directory)) {
      if (!DurableFiles.list(directory).stream()
          .allMatch(file -> HARMLESS.contains(file.getFileName().toString()))) {
        throw UserError.failed(
            "%s has files, but no backups: name a new or empty directory", directory);
      }
    } else if (directory != null && !Files.isDirectory(directory.getParent())) {
      throw UserError.failed(
          "there is no directory %s: is the name right, and its disk mounted?",
          directory.getParent());
    }
    run(List.of("init"));
    messages
        .notes()
        .accept(
            "made a repository in "
                + target.location()
                + "; keep its password elsewhere, too: nothing can be restored without it");
  }

  /**
   * Stores what is mounted, and returns restic's summary. Files that equal those of the parent are
   * not read.
   *
   * @param timeMs the date of the backup; 0 = now
   */
  JsonNode store(PrivateMount mount, List<String> tags, long timeMs, Optional<StoredBackup> parent)
      throws UserError, IOException {
    List<String> words =
        new ArrayList<>(List.of("backup", "--json", "--tag", String.join(",", tags)));
    words.add(parent.map(each -> "--parent=" + each.id()).orElse("--force"));
    if (timeMs != 0) {
      words.add("--time=" + Restic.TIME.format(Instant.ofEpochMilli(timeMs)));
    }
    if (restic.isAtLeast(15)) {
      words.add("--no-scan");
    }
    words.add(mount.directory().getFileName().toString());
    List<JsonNode> summaries = new ArrayList<>();
    restic.run(
        new Call(
            words,
            mount.directory().getParent(),
            mount.ended(),
            line -> {
              JsonNode said = Restic.json(line);
              if (said.has("snapshot_id")) {
                summaries.add(said);
              } else if (said.has("files_done")) {
                messages
                    .progress()
                    .accept(
                        said.path("files_done")
                            + " files, "
                            + (said.path("bytes_done").asLong() >> 20)
                            + " MiB");
              }
            }));
    if (summaries.isEmpty()) {
      throw UserError.failed("restic backup has ended without a backup");
    }
    return summaries.getFirst();
  }

  boolean keepsBinaryLinks() {
    return restic.isAtLeast(17);
  }

  /** The backup gets a new id by this. */
  void markComplete(String id) throws UserError, IOException {
    run(List.of("tag", "--add", StoredBackup.COMPLETE, id));
  }

  void forget(List<StoredBackup> backups) throws UserError, IOException {
    if (!backups.isEmpty()) {
      run(Stream.concat(Stream.of("forget"), backups.stream().map(StoredBackup::id)).toList());
    }
  }

  /**
   * Removes the complete backups of one volume that the rules do not keep, unless they are spared.
   *
   * @param prune whether to free their space, too
   */
  void retain(String origin, Map<String, Integer> keep, boolean prune)
      throws UserError, IOException {
    List<String> words =
        new ArrayList<>(
            List.of(
                "forget",
                "--prune=" + prune,
                "--group-by=",
                "--keep-tag=" + StoredBackup.SPARED,
                "--tag",
                StoredBackup.ORIGIN + origin + "," + StoredBackup.COMPLETE));
    keep.forEach((rule, count) -> words.add("--" + rule + "=" + count));
    run(words);
  }

  /**
   * Frees the space that no backup uses.
   *
   * @param repack also within packs that are partly used, which first needs more space
   */
  void prune(boolean repack) throws UserError, IOException {
    if (reserve().isPresent()) {
      // In this order: a restic has its lock for as long as it writes a pack.
      List<Path> unfinished = reserve().get().unfinishedPacks();
      if (!unfinished.isEmpty() && restic.removeStaleLocks()) {
        for (Path pack : unfinished) {
          Files.deleteIfExists(pack);
        }
      }
    }
    run(repack ? List.of("prune") : List.of("prune", "--max-repack-size=0"));
  }

  Optional<SpaceReserve> reserve() {
    return target.directory().map(SpaceReserve::new);
  }

  /** Checks the structure, and reads one of so many parts of the data. Parts count from 1. */
  public void check(long part, int parts) throws UserError, IOException {
    Optional<UserError> damage = findDamage(part, parts);
    if (damage.isPresent()) {
      throw damage.get();
    }
  }

  /** As {@link #check}, but throws only if the check could not be made. */
  Optional<UserError> findDamage(long part, int parts) throws UserError, IOException {
    Restic.Ended ended =
        restic.runInTurn(
            Call.of(
                List.of("check", "--read-data-subset=" + part + "/" + parts), messages.progress()));
    try {
      restic.check("check", ended);
      return Optional.empty();
    } catch (UserError e) {
      // The files of a disk that has gone look deleted.
      if (ended.showsDamage() && tryList().isPresent()) {
        return Optional.of(e);
      }
      throw UserError.failed("the check could not be finished: %s", e.getMessage());
    }
  }

  /**
   * Writes the backup's directory into {@code into}, and reads it back. Takes no lock, so that a
   * full or read-only target will do.
   *
   * @param paths inside the volume; none = all
   */
  void restore(StoredBackup backup, List<Path> paths, Path into, CompletableFuture<String> abort)
      throws UserError, IOException {
    List<String> words =
        new ArrayList<>(
            List.of("restore", backup.id(), "--no-lock", "--verify", "--target=" + into));
    if (restic.isAtLeast(15)) {
      words.add("--sparse");
    } else {
      messages
          .notes()
          .accept(
              "this restic fills the holes of sparse files with zeros; restic 0.15 or newer restores holes");
    }
    for (Path path : paths) {
      words.add(
          "--include=/"
              + backup.volume()
              + "/"
              + path.toString().replaceAll("[\\\\*?\\[]", "\\\\$0"));
    }
    restic.run(new Call(words, into, abort, messages.progress()));
  }

  /**
   * Mounts all backups, each in {@code ids/SHORT-ID}, until the abort. Returns why it has ended.
   */
  String serve(Path point, CompletableFuture<String> abort) {
    List<String> words = List.of("mount", "--no-lock", point.toString());
    try {
      restic.run(new Call(words, point.getParent(), abort, _ -> {}));
      return "the backups were unmounted";
    } catch (UserError | IOException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private void run(List<String> words) throws UserError, IOException {
    restic.run(Call.of(words, _ -> {}));
  }
}
