package io.lockstep.tools.disks;

import io.lockstep.fs.fuse.MountTable;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Tells a disk from a directory that only looks like one. Immutable. */
public record DiskPlace(MountTable mounts) {
  /** What to do about a {@link #doubt}. */
  public static final String ADVICE =
      "if a disk belongs there, mount it, and run lockstep doctor, which says how the data moves onto it";

  private static final Set<String> IN_MEMORY = Set.of("tmpfs", "ramfs", "devtmpfs");

  /** Others have no daemon's data, or may hang when they are looked at. */
  private static final Set<String> LOCAL =
      Set.of("ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "bcachefs", "tmpfs");

  public static DiskPlace here() throws IOException {
    return new DiskPlace(MountTable.read());
  }

  /**
   * What is wrong with a disk at this real path, as the rest of a sentence that begins with the
   * path. Empty if it is a filesystem of its own.
   */
  public Optional<String> doubt(Path disk) {
    List<MountTable.Row> above = above(disk);
    if (above.isEmpty()) {
      return Optional.of("is on the root filesystem, so no disk is mounted there");
    }
    return IN_MEMORY.contains(above.getFirst().type())
        ? Optional.of("is in memory (" + above.getFirst().type() + "), so a reboot loses its data")
        : Optional.empty();
  }

  /** The mounts on this path and its parents, the newest first, without the root. */
  List<MountTable.Row> above(Path path) {
    List<MountTable.Row> rows = new ArrayList<>();
    for (MountTable.Row row : mounts.rows()) {
      if (!row.directory().equals("/") && (path + "/").startsWith(row.directory() + "/")) {
        rows.add(row);
      }
    }
    return rows.reversed();
  }

  /** Where filesystems are mounted that could be disks. */
  public List<String> mountPoints() {
    return mounts.rows().stream()
        .filter(row -> LOCAL.contains(row.type()))
        .map(MountTable.Row::directory)
        .distinct()
        .toList();
  }

  /** The same as paths. */
  public List<Path> mountedDisks() {
    List<Path> disks = new ArrayList<>();
    for (String mountPoint : mountPoints()) {
      try {
        disks.add(Path.of(mountPoint));
      } catch (InvalidPathException _) {
        // No command could have been given this name.
      }
    }
    return disks;
  }

  public boolean isMountPoint(Path disk) {
    return mounts.on(disk).isPresent();
  }
}
