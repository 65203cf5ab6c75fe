package io.lockstep.core;

import java.util.List;
import java.util.stream.Stream;

/**
 * Gives a user's program a deadline, at which it is killed with all its children, even if this
 * process has died. timeout(1) makes a process group, but that of the Rust coreutils sends SIGKILL
 * only to its child. So a shell between them kills the group. Immutable.
 */
public final class GroupTimeout {
  /** A shell runs a trap only while it waits for a background job, which gets no input unasked. */
  private static final String SUPERVISOR =
      "exec 3<&0; trap 'kill -KILL 0' TERM; \"$@\" <&3 3<&- & wait $!";

  private GroupTimeout() {}

  /** Returns the command that runs these words. */
  public static List<String> of(long timeoutMs, List<String> words) {
    String seconds = Double.toString(timeoutMs / 1e3);
    return Stream.concat(
            Stream.of("timeout", seconds, "sh", "-c", SUPERVISOR, "sh"), words.stream())
        .toList();
  }
}
