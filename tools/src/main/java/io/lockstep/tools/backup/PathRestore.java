package io.lockstep.tools.backup;

import io.lockstep.core.DurableFiles;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Restores files into any directory, without a cluster. Each path appears only when it is whole,
 * and replaces nothing. Immutable.
 */
public final class PathRestore {
  private static final String STAGE = ".lockstep-restore";
  private static final String MODE = "unix:mode";
  private static final int OWNER_WRITE = 0200;

  private PathRestore() {}

  /** Makes paths of a volume relative, and drops those inside others. None = the whole volume. */
  static List<Path> outermost(List<String> texts) {
    Path root = Path.of("/");
    List<Path> all = texts.stream().map(text -> root.resolve(text).normalize()).distinct().toList();
    return all.stream()
        .filter(path -> !path.equals(root) && all.stream().filter(path::startsWith).count() == 1)
        .map(root::relativize)
        .toList();
  }

  public static void run(
      Repository repository, StoredBackup backup, List<String> texts, Path into, Messages messages)
      throws UserError, IOException {
    List<Path> paths = outermost(texts);
    refuseExisting(paths, into);
    Path stage = Files.createDirectories(into).resolve(STAGE);
    Workspace workspace = Workspace.take(stage, "restore into " + into);
    try (workspace) {
      boolean hasAcls = new StoredAcls().removeDefault(workspace.files());
      if (!hasAcls) {
        messages.notes().accept(into + " cannot have ACLs: a file that has one loses it");
      }
      repository.restore(backup, paths, workspace.files(), new CompletableFuture<>());
      Path root = workspace.files().resolve(backup.volume());
      List<Path> wanted =
          paths.isEmpty()
              ? DurableFiles.list(root).stream().map(Path::getFileName).toList()
              : paths;
      for (Path path : wanted) {
        if (!Files.exists(root.resolve(path), LinkOption.NOFOLLOW_LINKS)) {
          throw UserError.failed(
              "backup %s has no /%s; nothing was restored", backup.shortId(), path);
        }
      }
      if (!hasAcls) {
        GroupRights.correct(repository, backup, workspace.files(), messages);
      }
      refuseExisting(wanted, into);
      Workspace.execute("sync", "--file-system", root.toString());
      for (Path path : wanted.stream().map(each -> firstAbsent(each, into)).distinct().toList()) {
        move(root, path, into);
      }
    } finally {
      Workspace.execute("rm", "-rf", "--one-file-system", "--", stage.toString());
    }
  }

  /** Absent directories above a path come with it: they may be all that keeps others out. */
  private static Path firstAbsent(Path path, Path into) {
    Path above = path.getParent();
    return above == null || Files.exists(into.resolve(above)) ? path : firstAbsent(above, into);
  }

  /** Only root can move a read-only directory, or move anything out of one. */
  private static void move(Path root, Path path, Path into) throws IOException {
    Path staged = root.resolve(path);
    if (!Files.isWritable(staged.getParent())) {
      makeWritable(staged.getParent());
    }
    if (Files.isDirectory(staged, LinkOption.NOFOLLOW_LINKS) && !Files.isWritable(staged)) {
      int mode = makeWritable(staged);
      Files.setAttribute(Files.move(staged, into.resolve(path)), MODE, mode);
    } else {
      Files.move(staged, into.resolve(path));
    }
  }

  /** Returns the former mode. */
  private static int makeWritable(Path directory) throws IOException {
    int mode = (Integer) Files.getAttribute(directory, MODE);
    Files.setAttribute(directory, MODE, mode | OWNER_WRITE);
    return mode;
  }

  private static void refuseExisting(List<Path> paths, Path into) throws UserError {
    for (Path path : paths) {
      if (Files.exists(into.resolve(path), LinkOption.NOFOLLOW_LINKS)) {
        throw UserError.failed(
            "%s exists: move it away, or restore into another directory", into.resolve(path));
      }
    }
  }
}
