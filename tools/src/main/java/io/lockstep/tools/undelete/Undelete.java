package io.lockstep.tools.undelete;

import io.lockstep.linux.FailedCall;
import io.lockstep.linux.Statx;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.time.ZonedDateTime;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Brings one path back from a snapshot. The real name appears only when the copy is whole and
 * durable, and never replaces another. Confined to its command, except for {@link #cancel}.
 */
public final class Undelete {
  /**
   * What has come back, as JSON shows it.
   *
   * @param createdMs of the snapshot, since 1970
   * @param files all names except those of directories
   * @param bytes without holes
   * @param warnings about attributes that could not be restored
   */
  public record Restored(
      String path,
      String snapshot,
      long createdMs,
      long files,
      long bytes,
      List<String> warnings) {}

  /** Receives the totals after each step. */
  public interface Progress {
    void onCopied(long files, long bytes);
  }

  private final Progress progress;
  private volatile boolean cancelled;

  public Undelete(Progress progress) {
    this.progress = progress;
  }

  /** Makes {@link #run} remove its unfinished copy, and fail. */
  public void cancel() {
    cancelled = true;
  }

  /**
   * @param at the latest time, or the name of a snapshot; null = the newest
   * @param to the new path, or a directory to put the copy in; null = where it was
   */
  public Restored run(String typed, @Nullable String at, @Nullable String to, ZonedDateTime now)
      throws IOException, UserError {
    try {
      RawPath path = TypedPath.resolve(typed, false);
      MountedSnapshots snapshots = MountedSnapshots.around(path);
      if (path.below(snapshots.root()).indexOf(MountedSnapshots.DIRECTORY) == 0) {
        throw UserError.misuse(
            "%s is among the snapshots; give the path that the file had in the volume, and the snapshot with --at",
            path);
      }
      MountedSnapshots.Dated snapshot = snapshots.newestWith(path, at, now);
      RawPath target = to == null ? path : target(path, to);
      RawPath existing = target;
      while (type(existing) == 0) {
        existing = existing.parent();
      }
      if (to != null && target.below(existing).size() > 1) {
        throw UserError.failed("--to: there is no directory %s; make it first", target.parent());
      }
      if (existing.equals(target) || type(existing) != Statx.DIRECTORY) {
        throw inTheWay(existing);
      }
      // Missing parents come back, too: they may be all that keeps other users out.
      int parents = target.below(existing).size() - 1;
      try (HeldFile top = snapshots.open();
          HeldFile original =
              top.walk(snapshots.way(snapshot, path.first(path.names().size() - parents)));
          HeldFile parent = HeldFile.at(existing)) {
        return copy(snapshot, original, parent, target);
      }
    } catch (FailedCall e) {
      throw UserError.failed("%s%s", e.getMessage(), advice(e));
    }
  }

  private Restored copy(
      MountedSnapshots.Dated snapshot, HeldFile original, HeldFile parent, RawPath target)
      throws IOException, UserError {
    try (StagingDirectory stage = new StagingDirectory(parent, target.below(parent.path()));
        HeldFile links = stage.take()) {
      AttributeCopy attributes = new AttributeCopy();
      TreeCopy copy = new TreeCopy(attributes, links, this::onCopied);
      stage.fill(copy, original);
      if (!stage.tryPublish()) {
        throw inTheWay(target);
      }
      return new Restored(
          RawPath.text(target.bytes()),
          RawPath.text(snapshot.name()),
          snapshot.created().toEpochMilli(),
          copy.files(),
          copy.bytes(),
          attributes.warnings());
    }
  }

  private void onCopied(long files, long bytes) throws IOException {
    progress.onCopied(files, bytes);
    if (cancelled) {
      throw new IOException("interrupted: nothing was restored");
    }
  }

  private static RawPath target(RawPath path, String to) throws IOException, UserError {
    RawPath followed = TypedPath.resolve(to, true);
    return to.endsWith("/") || type(followed) == Statx.DIRECTORY
        ? followed.child(path.names().getLast())
        : TypedPath.resolve(to, false);
  }

  /** Returns 0 if nothing is there. */
  private static int type(RawPath path) throws FailedCall {
    try (HeldFile file = HeldFile.at(path)) {
      return file.status().type();
    } catch (FailedCall e) {
      e.expect(ErrorCodes.ENOENT(), ErrorCodes.ENOTDIR());
      return 0;
    }
  }

  private static UserError inTheWay(RawPath path) {
    return UserError.failed(
        "%s exists, and is not overwritten: move it away, or give another place with --to PATH",
        path);
  }

  private static String advice(FailedCall failure) {
    int errno = failure.errno();
    if (errno == ErrorCodes.EACCES() || errno == ErrorCodes.EPERM()) {
      return "; ask its owner or root";
    } else if (errno == ErrorCodes.EROFS()) {
      return "; give another place with --to PATH";
    } else if (errno == ErrorCodes.ENOSPC() || errno == ErrorCodes.EDQUOT()) {
      return "; make room, or give another place with --to PATH";
    } else if (errno == ErrorCodes.ESTALE()) {
      return "; the snapshot or the directory was deleted meanwhile: try again";
    }
    return "";
  }
}
