package io.lockstep.tools.undelete;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.Shell;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.linux.FailedCall;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.PastTime;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ru.serce.jnrfuse.ErrorCodes;

/** The snapshots of a volume, as its mount shows them to any user. Immutable. */
record MountedSnapshots(RawPath root) {
  static final String DIRECTORY = ".snapshots";

  record Dated(String name, Instant created) {
    @Override
    public String toString() {
      return Shell.quote(RawPath.text(name)) + " of " + created.truncatedTo(ChronoUnit.SECONDS);
    }
  }

  /** Those of the mount in which a path lies. */
  static MountedSnapshots around(RawPath path) throws IOException, UserError {
    MountTable mounts = MountTable.read();
    for (int count = path.names().size(); count >= 0; count--) {
      RawPath above = path.first(count);
      String directory = RawPath.text(above.bytes());
      Optional<MountTable.Row> top =
          mounts.rows().stream()
              .filter(row -> row.directory().equals(directory))
              .reduce((_, b) -> b);
      if (top.isPresent()) {
        if (top.get().isLockstep()) {
          return new MountedSnapshots(above);
        }
        break;
      }
    }
    throw UserError.failed(
        "%s is not in a mounted volume; give the path that the file had below the mount point",
        path);
  }

  HeldFile open() throws FailedCall {
    return HeldFile.at(root.child(DIRECTORY));
  }

  /** The names that lead from {@link #open} to a path of the volume in a snapshot. */
  List<String> way(Dated snapshot, RawPath path) {
    return Stream.concat(Stream.of(snapshot.name()), path.below(root).stream()).toList();
  }

  /**
   * The newest snapshot that has the path. One that cannot be searched is an error, because an
   * older version must not pass for the newest.
   *
   * @param at the latest time, or the name of a snapshot; null = any
   */
  Dated newestWith(RawPath path, @Nullable String at, ZonedDateTime now)
      throws IOException, UserError {
    List<Dated> all = newestFirst();
    if (all.isEmpty()) {
      throw UserError.failed(
          "the volume has no snapshot to bring %s back from; to have some next time: lockstep snapshot schedule %s --every 1h --keep 24",
          path, volume());
    }
    List<Dated> allowed = at == null ? all : allowed(all, at, now);
    Optional<Dated> found = firstWith(path, allowed);
    if (found.isPresent()) {
      return found.get();
    }
    Optional<Dated> other =
        firstWith(path, all.stream().filter(each -> !allowed.contains(each)).toList());
    if (other.isPresent()) {
      throw UserError.failed(
          "no snapshot has %s at %s, but snapshot %s has it: leave --at out for that one",
          path, Shell.quote(at), other.get());
    }
    throw UserError.failed(
        "no snapshot has %s (the newest is %s); check the name, or look in %s",
        path, all.getFirst(), root.child(DIRECTORY));
  }

  private static List<Dated> allowed(List<Dated> all, String at, ZonedDateTime now)
      throws UserError {
    List<Dated> named = all.stream().filter(each -> each.name().equals(RawPath.raw(at))).toList();
    if (!named.isEmpty()) {
      return named;
    }
    Optional<Instant> latest = PastTime.parse(at, now);
    if (latest.isEmpty()) {
      throw UserError.misuse(
          "--at is \"%s\", expected the name of a snapshot, or a time in the past like 14:30, yesterday, '2h ago' or '2026-03-01 14:30'",
          at);
    }
    return all.stream().filter(each -> !each.created().isAfter(latest.get())).toList();
  }

  private Optional<Dated> firstWith(RawPath path, List<Dated> snapshots) throws FailedCall {
    try (HeldFile top = open()) {
      for (Dated each : snapshots) {
        if (FailedCall.succeeds(
            () -> top.walk(way(each, path)).close(), ErrorCodes.ENOENT(), ErrorCodes.ENOTDIR())) {
          return Optional.of(each);
        }
      }
    }
    return Optional.empty();
  }

  private List<Dated> newestFirst() throws IOException, UserError {
    List<Dated> all = new ArrayList<>();
    try (HeldFile top = open()) {
      // A schedule may delete a snapshot at any moment.
      top.list(name ->
          FailedCall.succeeds(
              () -> all.addFirst(dated(top, name)), ErrorCodes.ENOENT(), ErrorCodes.ESTALE()));
    } catch (FailedCall e) {
      e.expect(ErrorCodes.ENOENT(), ErrorCodes.ENOTDIR(), ErrorCodes.ENODATA());
      throw UserError.failed(
          "%s shows only a snapshot or a part of a volume; give the path in a mount of the whole volume",
          root);
    }
    all.sort(Comparator.comparing(Dated::created).reversed());
    return all;
  }

  private static Dated dated(HeldFile top, String name) throws FailedCall {
    try (HeldFile snapshot = top.child(name)) {
      String ms = new String(snapshot.xattr(SnapshotTree.CREATED_XATTR), UTF_8);
      return new Dated(name, Instant.ofEpochMilli(Long.parseLong(ms)));
    }
  }

  /** The source of a mount ends with the name of its volume. */
  private String volume() throws IOException {
    return Files.getFileStore(Path.of(RawPath.text(root.bytes())))
        .name()
        .replaceFirst(".*[:/]", "");
  }
}
