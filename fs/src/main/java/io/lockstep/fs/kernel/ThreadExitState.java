package io.lockstep.fs.kernel;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;

/**
 * Whether a thread of a program is about to die, as /proc shows it. The kernel's interrupt cannot
 * tell: it comes once for a request, and for any signal.
 *
 * <p>Linux usually turns a fatal signal into a SIGKILL for each thread. It does not if the signal
 * dumps core, or if the thread has another one pending. So all pending signals count. Immutable.
 */
public enum ThreadExitState {
  /** It runs on, or exits by itself. */
  LIVES,
  /** It will never return to its program. */
  KILLED,
  /** /proc does not show it. */
  UNSEEN;

  private static final long SIGKILL = mask(9);

  /** CHLD, CONT, STOP, TSTP, TTIN, TTOU, URG and WINCH end no process. */
  private static final long HARMLESS = mask(17, 18, 19, 20, 21, 22, 23, 28);

  private static final int PF_EXITING = 4;
  private static final int SIGNAL_BITS = 0x7f;

  // Fields of stat, counted from the one behind the name.
  private static final int FLAGS = 6;
  private static final int EXIT_CODE = 49;

  public static ThreadExitState of(int thread) {
    Path directory = Path.of("/proc/" + thread + "/task/" + thread);
    try {
      String status = Files.readString(directory.resolve("status"), StandardCharsets.ISO_8859_1);
      // On some kernels, stat waits for an execve(2), which may wait for this mount. Only a thread
      // that exits matters there, and that has no memory any more.
      boolean exits = !status.contains("\nVmSize:");
      return of(
          status,
          exits ? Files.readString(directory.resolve("stat"), StandardCharsets.ISO_8859_1) : "");
    } catch (IOException _) {
      return UNSEEN;
    }
  }

  static ThreadExitState of(String status, String stat) {
    long pending = field(status, "SigPnd") | field(status, "ShdPnd");
    long spared =
        HARMLESS | field(status, "SigBlk") | field(status, "SigIgn") | field(status, "SigCgt");
    // A debugger may withhold any other signal.
    long fatal = field(status, "TracerPid") == 0 ? ~spared : SIGKILL;
    return (pending & fatal) != 0 || exitsBySignal(stat) ? KILLED : LIVES;
  }

  /** A program that exits by itself relies on its files being closed in order. */
  private static boolean exitsBySignal(String stat) {
    String[] fields = stat.substring(stat.lastIndexOf(')') + 1).strip().split(" ", -1);
    return fields.length > EXIT_CODE
        && (Long.parseLong(fields[FLAGS]) & PF_EXITING) != 0
        && (Long.parseLong(fields[EXIT_CODE]) & SIGNAL_BITS) != 0;
  }

  private static long field(String status, String name) {
    String label = "\n" + name + ":";
    int start = status.indexOf(label);
    return start < 0
        ? 0
        : Long.parseUnsignedLong(
            status.substring(start + label.length(), status.indexOf('\n', start + 1)).strip(), 16);
  }

  private static long mask(int... signals) {
    return IntStream.of(signals).mapToLong(signal -> 1L << (signal - 1)).sum();
  }
}
