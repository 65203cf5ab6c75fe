package io.lockstep.fs.kernel;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A descriptor of another program, as /proc shows it. No method sends a request to the descriptor's
 * filesystem. Immutable.
 *
 * @param mount the id of its mount in the mount table of that program
 */
public record ProgramDescriptor(int thread, int number, int mount, long inode) {
  private static final int O_PATH = 010000000;

  /** Empty if the thread is ending, or this process may not inspect it. */
  public static List<ProgramDescriptor> of(int thread) {
    try (Stream<Path> all = Files.list(Path.of("/proc/" + thread + "/fdinfo"))) {
      return all.flatMap(each -> read(thread, each.getFileName().toString(), O_PATH).stream())
          .toList();
    } catch (IOException | UncheckedIOException _) {
      return List.of();
    }
  }

  /** A descriptor of this process, also one with O_PATH. */
  public static Optional<ProgramDescriptor> own(int number) {
    return read((int) PidNamespace.selfInProc(), Integer.toString(number), 0);
  }

  private static Optional<ProgramDescriptor> read(int thread, String number, int ignoredFlags) {
    String text = ProcessTree.read(thread, "fdinfo/" + number);
    if (text.isEmpty()
        || (Long.parseLong(ProcessTree.field(text, "flags"), 8) & ignoredFlags) != 0) {
      return Optional.empty();
    }
    return Optional.of(
        new ProgramDescriptor(
            thread,
            Integer.parseInt(number),
            Integer.parseInt(ProcessTree.field(text, "mnt_id")),
            Long.parseUnsignedLong(ProcessTree.field(text, "ino"))));
  }

  /** False for pipes, sockets and memory, which have inode numbers, too. */
  public boolean hasPath() {
    if (ProcessTree.isInExec(thread)) {
      return true;
    }
    try {
      String target =
          Files.readSymbolicLink(Path.of("/proc/" + thread + "/fd/" + number)).toString();
      return target.startsWith("/") && !target.startsWith("/memfd:");
    } catch (IOException _) {
      return false;
    }
  }
}
