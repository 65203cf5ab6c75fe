package io.lockstep.fs.kernel;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/** Who has sent a truncation. Immutable. */
enum Sender {
  /** By ftruncate(2). */
  PROGRAM,
  /** To roll back a write. */
  KERNEL,
  /** Either of them. */
  UNKNOWN;

  private static final int TRIES = 20;
  private static final long PAUSE_NS = TimeUnit.MICROSECONDS.toNanos(50);
  static final boolean ARM = "aarch64".equals(System.getProperty("os.arch"));
  private static final String FTRUNCATE = ARM ? "46" : "77";

  private static final String PWRITEV2 = ARM ? "287" : "328";
  private static final int RWF_APPEND = 0x10;

  /** A second or more. A thread that waits for its write falls asleep once it gets a processor. */
  private static final int HARD_TRIES = 20_000;

  /** The five forms of write(2), and io_submit(2). Not io_uring, which truncates, too. */
  private static final Set<String> WRITES =
      ARM
          ? Set.of("64", "66", "68", "70", "287", "2")
          : Set.of("1", "18", "20", "296", "328", "209");

  private static final Set<String> CHOWNS =
      ARM ? Set.of("54", "55") : Set.of("92", "93", "94", "260");

  /**
   * Asks /proc where a thread waits. Root may read its stack, and a user who could debug it may
   * read its system call.
   */
  static Sender of(int thread) {
    String stack = read(thread, "stack", TRIES, text -> text.contains("fuse_"));
    if (stack.contains("fuse_direct_IO")) {
      return KERNEL;
    }
    if (stack.contains("notify_change")) {
      return PROGRAM;
    }
    String call = systemCall(thread);
    if (WRITES.contains(call)) {
      return KERNEL;
    }
    return call.equals(FTRUNCATE) ? PROGRAM : UNKNOWN;
  }

  static boolean isInChown(int thread) {
    return CHOWNS.contains(systemCall(thread));
  }

  /** Whether /proc shows that the thread waits in pwritev2(2) with RWF_APPEND. */
  static boolean isAppending(int thread) {
    String[] call = systemCallWithArguments(thread, HARD_TRIES);
    return call[0].equals(PWRITEV2)
        && (Long.parseUnsignedLong(call[6].substring("0x".length()), 16) & RWF_APPEND) != 0;
  }

  /** Whether /proc shows that the thread is not waiting for a processor, nor using one. */
  static boolean isAtRest(int thread) {
    String state = ProcessTree.state(thread);
    return !state.isEmpty() && !state.equals("R");
  }

  private static String systemCall(int thread) {
    return systemCallWithArguments(thread)[0];
  }

  static String[] systemCallWithArguments(int thread) {
    return systemCallWithArguments(thread, TRIES);
  }

  private static String[] systemCallWithArguments(int thread, int tries) {
    return read(thread, "syscall", tries, text -> !text.startsWith("running")).split(" ", -1);
  }

  /** Empty if the file cannot be read, or the thread does not fall asleep. */
  private static String read(int thread, String file, int tries, Predicate<String> asleep) {
    try {
      for (int i = 0; i < tries; i++) {
        String text =
            Files.readString(Path.of("/proc/" + thread, file), StandardCharsets.ISO_8859_1);
        if (asleep.test(text)) {
          return text;
        }
        LockSupport.parkNanos(PAUSE_NS);
      }
      return "";
    } catch (IOException _) {
      return "";
    }
  }
}
