package io.lockstep.tools.mounts;

import io.lockstep.fs.fuse.MountTable;
import io.lockstep.fs.kernel.ProcessTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The other places at which a mount is attached: bind mounts, and copies in mount namespaces such
 * as those of containers. The mount's process goes on until the last of them is unmounted.
 * Immutable.
 */
public final class MountCopies {
  private static final Path PROCESSES = Path.of("/proc");
  private static final String SELF = "self";

  /**
   * @param process a process that sees the copy: its name in {@code /proc}
   */
  private record Copy(String process, MountTable.Row row) {
    String place() {
      return row.directory()
          + (process.equals(SELF) ? "" : " in the namespace of process " + process);
    }
  }

  private final List<Copy> copies;

  private MountCopies(List<Copy> copies) {
    this.copies = List.copyOf(copies);
  }

  /** Call it before unmounting: afterwards, another mount may have the same device number. */
  public static MountCopies of(MountTable.Row mount) throws IOException {
    List<String> processes = new ArrayList<>(List.of(SELF));
    try (Stream<Path> all = Files.list(PROCESSES)) {
      all.map(each -> each.getFileName().toString())
          .filter(name -> name.matches("[0-9]+"))
          .forEach(processes::add);
    }
    Set<String> namespaces = new HashSet<>();
    List<Copy> copies = new ArrayList<>();
    for (String process : processes) {
      if (namespaces.add(namespace(process))) {
        rows(process).stream()
            .filter(row -> row.device() == mount.device())
            .filter(row -> row.id() != mount.id())
            .forEach(row -> copies.add(new Copy(process, row)));
      }
    }
    return new MountCopies(copies);
  }

  /** One of the places that is still attached, in words. */
  public Optional<String> remaining() {
    return copies.stream()
        .filter(copy -> rows(copy.process()).contains(copy.row()))
        .map(Copy::place)
        .findFirst();
  }

  private static String namespace(String process) {
    if (!process.equals(SELF) && ProcessTree.isInExec(Long.parseLong(process))) {
      return process;
    }
    try {
      return Files.readSymbolicLink(PROCESSES.resolve(process + "/ns/mnt")).toString();
    } catch (IOException _) {
      // A process of another user hides its namespace, but not its mounts.
      return process;
    }
  }

  private static List<MountTable.Row> rows(String process) {
    try {
      return MountTable.read(PROCESSES.resolve(process + "/mountinfo")).rows();
    } catch (IOException _) {
      // The process has ended.
      return List.of();
    }
  }
}
