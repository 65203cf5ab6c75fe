package io.lockstep.tools.backup;

import io.lockstep.core.DurableFiles;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Restores files into any directory, without a cluster. Each path appears only when it is whole,
 * and replaces nothing. Immutable.
 */
public final class PathRestore {
  private static final String STAGE = ".lockstep-restore";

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

  public static void run(Repository repository, StoredBackup backup, List<String> texts, Path into)
      throws UserError, IOException {
    List<Path> paths = outermost(texts);
    refuseExisting(paths, into);
    Path stage = Files.createDirectories(into).resolve(STAGE);
    Workspace workspace = Workspace.take(stage, "restore into " + into);
    try (workspace) {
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
      refuseExisting(wanted, into);
      Workspace.execute("sync", "--file-system", root.toString());
      for (Path path : wanted) {
        move(root, path, into);
      }
    } finally {
      Workspace.execute("rm", "-rf", "--one-file-system", "--", stage.toString());
    }
  }

  private static void move(Path root, Path path, Path into) throws IOException {
    // A directory above the path may be all that keeps others from reading it.
    for (int depth = 1; depth < path.getNameCount(); depth++) {
      Path above = path.subpath(0, depth);
      if (!Files.exists(into.resolve(above))) {
        Files.copy(root.resolve(above), into.resolve(above), StandardCopyOption.COPY_ATTRIBUTES);
      }
    }
    Files.move(root.resolve(path), into.resolve(path));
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
