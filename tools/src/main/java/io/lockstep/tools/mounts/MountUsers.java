package io.lockstep.tools.mounts;

import io.lockstep.fs.kernel.PidNamespace;
import io.lockstep.fs.kernel.ProcessTree;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Finds the processes that use a mount: by their working directory, program, open files and mapped
 * files. Never touches the mount itself, which may hang. Processes of other users are found only by
 * root. Immutable.
 */
public final class MountUsers {
  private static final Path PROCESSES = Path.of("/proc");

  private MountUsers() {}

  /** The other processes that use the mount on {@code directory}, like {@code bash (4711)}. */
  public static List<String> of(Path directory) throws IOException {
    List<String> users = new ArrayList<>();
    String self = Long.toString(PidNamespace.selfInProc());
    try (Stream<Path> processes = Files.list(PROCESSES)) {
      for (Path process : (Iterable<Path>) processes::iterator) {
        String pid = process.getFileName().toString();
        if (pid.matches("[0-9]{1,9}")
            && !pid.equals(self)
            && !ProcessTree.isInExec(Long.parseLong(pid))
            && uses(process, directory)) {
          users.add(name(process) + " (" + pid + ")");
        }
      }
    }
    return users;
  }

  private static boolean uses(Path process, Path directory) {
    try (Stream<Path> descriptors = Files.list(process.resolve("fd"))) {
      Stream<Path> links =
          Stream.concat(Stream.of("cwd", "root", "exe").map(process::resolve), descriptors);
      return links.anyMatch(link -> leadsTo(link, directory)) || maps(process, directory);
    } catch (IOException | UncheckedIOException _) {
      // The process has just ended, or belongs to another user.
      return false;
    }
  }

  private static boolean leadsTo(Path link, Path directory) {
    try {
      return Files.readSymbolicLink(link).startsWith(directory);
    } catch (IOException _) {
      // The descriptor has just been closed.
      return false;
    }
  }

  private static boolean maps(Path process, Path directory) throws IOException {
    return Files.readString(process.resolve("maps"), StandardCharsets.UTF_8)
        .contains(" " + directory + "/");
  }

  private static String name(Path process) {
    try {
      return Files.readString(process.resolve("comm")).trim();
    } catch (IOException _) {
      return "process";
    }
  }
}
