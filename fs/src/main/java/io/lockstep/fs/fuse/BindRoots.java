package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.O_NOFOLLOW;
import static io.lockstep.linux.Constants.O_PATH;
import static io.lockstep.linux.FileCalls.FILES;

import io.lockstep.fs.kernel.HeldNodes;
import io.lockstep.fs.kernel.ProgramDescriptor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds the inodes of a mount that are the roots of bind mounts, in all mount namespaces that this
 * process may inspect. Sends no request to the mount. Confined to one thread that serves none,
 * since other filesystems and /proc can make it wait.
 */
final class BindRoots {
  private static final int ROOT_INDEX = 3;

  /** The kernel reuses the id of a mount, so its root is part of its identity. */
  private record Bind(int id, String root) {}

  private final int device;
  private final WatchedNamespaces namespaces = new WatchedNamespaces(HeldNodes.TICK_NS * 3 / 2);

  /** Each is opened only once, because an umount at that moment would fail as busy. */
  private Map<Bind, Long> known = Map.of();

  /**
   * @param device the device number of the mount
   */
  BindRoots(int device) {
    this.device = device;
  }

  Set<Long> find() {
    Map<Bind, Long> found = new HashMap<>();
    namespaces.forEach(process -> search(process, found));
    known = found;
    return Set.copyOf(found.values());
  }

  /** Returns whether the namespace of this process has the mount at all. */
  private boolean search(Path process, Map<Bind, Long> found) throws IOException {
    String table = Files.readString(process.resolve("mountinfo"), StandardCharsets.ISO_8859_1);
    String ours = " " + MountTable.majorAndMinor(device) + " ";
    List<String> lines = table.lines().filter(line -> line.contains(ours)).toList();
    List<MountTable.Row> rows = MountTable.parse(String.join("\n", lines)).rows();
    for (int i = 0; i < rows.size(); i++) {
      MountTable.Row row = rows.get(i);
      Bind bind = new Bind(row.id(), lines.get(i).split(" ", -1)[ROOT_INDEX]);
      if (row.device() != device || bind.root.equals("/") || bind.root.startsWith("/.snapshots")) {
        continue;
      }
      Long inode = known.get(bind);
      // The way to a mount point inside this mount would lead through it.
      if (inode == null && rows.stream().noneMatch(above -> isBelow(row, above))) {
        inode = inodeOf(process, row);
      }
      if (inode != null) {
        found.put(bind, inode);
      }
    }
    return !rows.isEmpty();
  }

  private static boolean isBelow(MountTable.Row row, MountTable.Row above) {
    return above.id() != row.id()
        && (above.directory().equals("/") || row.directory().startsWith(above.directory() + "/"));
  }

  /** Null if the mount is gone, or hidden by another one. */
  private @Nullable Long inodeOf(Path process, MountTable.Row row) {
    int flags = O_PATH | O_NOFOLLOW | O_CLOEXEC;
    int descriptor = FILES.open(process + "/root" + row.directory(), flags);
    if (descriptor < 0) {
      return null;
    }
    Optional<ProgramDescriptor> opened = ProgramDescriptor.own(descriptor);
    FILES.close(descriptor);
    return opened.filter(it -> it.mount() == row.id()).map(ProgramDescriptor::inode).orElse(null);
  }
}
