package io.lockstep.tools.backup;

import com.google.protobuf.ByteString;
import io.lockstep.tools.UserError;
import io.lockstep.wire.posix.Rights;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Corrects the modes of files that have lost their ACLs in a restore. The mode of such a file has
 * the mask in place of its group's rights, and the mask may grant more.
 *
 * <p>restic shows ACLs at a bearable cost only in a mount of its repository. Where that fails, a
 * group keeps only the rights that everybody has. Confined to the thread of its job.
 */
final class GroupRights extends SimpleFileVisitor<Path> {
  private static final String MODE = "unix:mode";
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(50);

  private final StoredAcls acls = new StoredAcls();
  private final Path restored;
  private final Optional<Path> original;
  private long guessed;

  private GroupRights(Path restored, Optional<Path> original) {
    this.restored = restored;
    this.original = original;
  }

  /**
   * @param files has the directory of the restored volume
   */
  static void correct(Repository repository, StoredBackup backup, Path files, Messages messages)
      throws UserError, IOException {
    Path point = Files.createDirectory(files.resolve(".repository"));
    CompletableFuture<String> abort = new CompletableFuture<>();
    CompletableFuture<String> ended =
        CompletableFuture.supplyAsync(
            () -> repository.serve(point, abort), task -> new Thread(task, "restic-mount").start());
    try {
      while (!ended.isDone() && !Files.exists(point.resolve("ids"))) {
        LockSupport.parkNanos(PAUSE_NS);
      }
      Optional<String> failure = Optional.ofNullable(ended.getNow(null));
      Path original = point.resolve("ids").resolve(backup.shortId()).resolve(backup.volume());
      GroupRights walk =
          new GroupRights(
              files.resolve(backup.volume()),
              failure.isEmpty() ? Optional.of(original) : Optional.empty());
      Files.walkFileTree(walk.restored, walk);
      if (walk.guessed > 0) {
        messages
            .notes()
            .accept(
                "the groups of %d files have only the rights of others, because their ACLs are unknown: %s"
                    .formatted(
                        walk.guessed, failure.orElse("restic shows none for fifos and devices")));
      }
    } finally {
      // The workspace removes the dead mount.
      abort.complete("it is no longer needed");
      ended.join();
    }
  }

  @Override
  public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes)
      throws IOException {
    return visitFile(directory, attributes);
  }

  @Override
  public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
    if (!attributes.isSymbolicLink()) {
      correctMode(file);
    }
    return FileVisitResult.CONTINUE;
  }

  /**
   * Only root can look into a directory that is closed to its owner. So the group may not, either.
   */
  @Override
  public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
    if (!(e instanceof AccessDeniedException)) {
      throw e;
    }
    Path closed = Files.isDirectory(file) ? file : file.getParent();
    limitGroup(closed, 0);
    return FileVisitResult.CONTINUE;
  }

  private void correctMode(Path file) throws IOException {
    Optional<ByteString> acl =
        original.isEmpty()
            ? Optional.empty()
            : acls.access(original.get().resolve(restored.relativize(file)));
    if (acl.isPresent()) {
      limitGroup(file, Rights.ofOwningGroup(acl.get()));
    } else if (limitGroup(file, (Integer) Files.getAttribute(file, MODE) & 7)) {
      guessed++;
    }
  }

  /** Returns whether the group has lost a right. */
  private static boolean limitGroup(Path file, int rights) throws IOException {
    int mode = (Integer) Files.getAttribute(file, MODE);
    int limited = mode & (~070 | rights << 3);
    if (limited != mode) {
      Files.setAttribute(file, MODE, limited);
    }
    return limited != mode;
  }
}
