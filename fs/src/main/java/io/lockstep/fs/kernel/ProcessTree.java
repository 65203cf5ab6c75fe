package io.lockstep.fs.kernel;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Asks /proc how threads are related. It never reads {@code stat}, which waits for a process that
 * is closing its files in execve(2). Immutable.
 */
public final class ProcessTree {
  private static final int GENERATIONS_MAX = 256;

  private ProcessTree() {}

  public static boolean isSameProcess(int thread, int other) {
    return thread == other || Files.exists(Path.of("/proc/" + other + "/task/" + thread));
  }

  /** The effective uid of a thread. It owns the thread's directory, which is cheap to ask. */
  public static int user(int thread, int unknown) {
    try {
      return thread == 0
          ? unknown
          : (Integer) Files.getAttribute(Path.of("/proc/" + thread), "unix:uid");
    } catch (IOException _) {
      return unknown;
    }
  }

  /**
   * Whether the process is closing its files in execve(2), and so may wait for a mount. Reading its
   * {@code stat}, {@code maps} or any of its links may then wait, too. It has new memory by then,
   * with no program in it yet.
   */
  public static boolean isInExec(long process) {
    return field(read((int) process, "status"), "VmExe").strip().equals("0 kB");
  }

  /** The letter of a thread's state, such as "R". Empty if it is gone or hidden. */
  static String state(int thread) {
    String state = field(read(thread, "status"), "State");
    return state.equals("0") ? "" : state.substring(0, 1);
  }

  /** Whether the thread belongs to the process of {@code root}, or to a descendant of that. */
  public static boolean isWithin(int thread, int root) {
    return thread == root || lineage(thread).stream().anyMatch(each -> isSameProcess(each, root));
  }

  /** The thread itself, and then the ancestors of its process. */
  public static List<Integer> lineage(int thread) {
    return IntStream.iterate(thread, each -> each != 0, ProcessTree::parentOf)
        .limit(GENERATIONS_MAX)
        .boxed()
        .toList();
  }

  /** A thread that is ending still has its children while it closes its files. */
  public static List<Integer> children(int thread) {
    return Stream.of(read(thread, "task/" + thread + "/children").split(" "))
        .filter(word -> !word.isBlank())
        .map(Integer::valueOf)
        .toList();
  }

  /** 0 = it has none that this process can see. */
  private static int parentOf(int thread) {
    return Integer.parseInt(field(read(thread, "status"), "PPid"));
  }

  /** Empty if the file is gone or hidden. */
  static String read(int thread, String file) {
    try {
      return Files.readString(Path.of("/proc/" + thread, file), StandardCharsets.ISO_8859_1);
    } catch (IOException _) {
      return "";
    }
  }

  /** The number in the line of this name, or "0". */
  static String field(String text, String name) {
    return text.lines()
        .filter(line -> line.startsWith(name + ":\t"))
        .map(line -> line.substring(name.length() + 2))
        .findFirst()
        .orElse("0");
  }
}
