package io.lockstep.tools.process;

import static io.lockstep.linux.ProcessCalls.PROCESSES;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Replaces this process by a new run of its command line. Its pid, its parent and its standard
 * streams stay, so this needs no service manager, and each one that is there goes on watching. No
 * thread survives, not even one that spins in native code. Immutable.
 */
public final class Restart {
  /**
   * Java's descriptors survive an exec, with their ports and locks. Only the next program can close
   * them all, because no thread opens new ones then.
   */
  private static final String CLOSE_AND_RUN =
      "for fd in /proc/self/fd/*; do fd=${fd##*/}; ((fd < 3)) || exec {fd}>&-; done; exec -a java \"$@\"";

  private Restart() {}

  /** Returns only if it fails. */
  static void run() throws IOException {
    List<String> own = List.of(Files.readString(Path.of("/proc/self/cmdline")).split("\0", -1));
    List<String> words =
        new ArrayList<>(List.of("bash", "--norc", "-c", CLOSE_AND_RUN, "lockstep"));
    words.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    words.addAll(own.subList(1, own.size() - 1));
    PROCESSES.execvp(words.getFirst(), words.toArray(String[]::new));
  }
}
