package io.lockstep.fs.fuse;

import io.lockstep.core.IoReason;
import io.lockstep.core.Shell;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks that a directory can be mounted on, and removes dead mounts from it. */
final class MountPreparation {
  private static final Logger LOG = LoggerFactory.getLogger(MountPreparation.class);
  private static final long UNMOUNT_NS = TimeUnit.SECONDS.toNanos(5);
  private static final int DEAD_MAX = 16;

  /** A larger tree counts as content, even without a file. */
  private static final int DIRECTORIES_MAX = 10_000;

  private MountPreparation() {}

  /**
   * Unmounts dead mounts on this path, then refuses a directory in which a mount would hide
   * something. A mount is dead only if the kernel says so. One that does not answer may be slow,
   * and is refused. The directory may be a mount, as a container's volume is, but not one of FUSE.
   */
  static void prepare(Path path, boolean nonEmpty) throws MountFailed {
    int cleared = 0;
    for (MountTable.Row row = row(path).orElse(null); row != null; row = row(path).orElse(null)) {
      Liveness liveness = Liveness.of(path);
      if (liveness == Liveness.SILENT) {
        throw new MountFailed(
            path
                + " is a mount point that does not answer: "
                + unmountByForce(row)
                + Shell.quote(path));
      }
      if (!row.type().startsWith("fuse")) {
        refuseMountsIn(row);
        break;
      }
      if (cleared == DEAD_MAX || liveness == Liveness.ANSWERS) {
        throw new MountFailed(path + " is already a mount point (" + row.type() + ")");
      }
      LOG.info("{} is a dead mount ({}): cleared", path, row.type());
      if (!Mounter.unmount(path, true, UNMOUNT_NS)) {
        throw new MountFailed(
            path + " is a dead mount that cannot be cleared: try umount -l " + Shell.quote(path));
      }
      cleared++;
    }
    if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      // Java has put U+FFFD in place of the bytes that are not UTF-8.
      String reason =
          path.toString().contains("\uFFFD")
              ? " has a name that is not UTF-8, which Lockstep cannot mount on: rename it"
              : " does not exist";
      throw new MountFailed("mount point " + path + reason);
    }
    if (!Files.isDirectory(path)) {
      throw new MountFailed("mount point " + path + " is not a directory");
    }
    if (!nonEmpty) {
      refuseFilesIn(path);
    }
  }

  private static void refuseMountsIn(MountTable.Row mount) throws MountFailed {
    for (MountTable.Row row : table().rows()) {
      if (row.parent() == mount.id() && row.id() != mount.id()) {
        throw hidesMount(mount.directory(), row.directory());
      }
    }
  }

  /** Empty directories hide nothing. Services make them while a mount waits at boot. */
  private static void refuseFilesIn(Path path) throws MountFailed {
    Set<String> mounts =
        table().rows().stream().map(MountTable.Row::directory).collect(Collectors.toSet());
    Deque<Path> unread = new ArrayDeque<>(List.of(path));
    int seen = 0;
    while (!unread.isEmpty()) {
      try (DirectoryStream<Path> entries = Files.newDirectoryStream(unread.remove())) {
        for (Path entry : entries) {
          // Asks the table first, because a look at another mount may hang.
          if (mounts.contains(entry.toAbsolutePath().normalize().toString())) {
            throw hidesMount(path.toString(), entry.toString());
          }
          if (++seen > DIRECTORIES_MAX || !Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)) {
            throw new MountFailed(
                "mount point %s is not empty: its files would be hidden, such as %s (nonempty allows it)"
                    .formatted(path, path.relativize(entry)));
          }
          unread.add(entry);
        }
      } catch (IOException e) {
        throw unreadable(path, e);
      } catch (DirectoryIteratorException e) {
        throw unreadable(path, e.getCause());
      }
    }
  }

  private static MountFailed hidesMount(String mountPoint, String below) {
    return new MountFailed(
        "mount point %s is not empty: the mount on %s would be hidden; unmount that first"
            .formatted(mountPoint, below));
  }

  private static MountFailed unreadable(Path path, IOException cause) {
    return new MountFailed("mount point " + path + " cannot be read: " + IoReason.withFile(cause));
  }

  private static Optional<MountTable.Row> row(Path path) throws MountFailed {
    return table().on(path);
  }

  private static MountTable table() throws MountFailed {
    try {
      return MountTable.read();
    } catch (IOException e) {
      throw new MountFailed("the mount table cannot be read: " + IoReason.of(e));
    }
  }

  private static String unmountByForce(MountTable.Row row) {
    return row.isLockstep() ? "lockstep umount --force " : "umount -l ";
  }
}
