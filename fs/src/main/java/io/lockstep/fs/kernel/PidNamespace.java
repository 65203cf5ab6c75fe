package io.lockstep.fs.kernel;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The PID namespace of this process. The kernel names callers and children, and takes signals, by
 * the numbers of that namespace. But /proc has the numbers of the namespace that mounted it, and
 * after {@code unshare --pid} they stand for other processes. Immutable.
 */
public final class PidNamespace {
  /** The namespace in which Linux starts. It has this number on all machines. */
  public static final long HOST = 0xEFFFFFFCL;

  public static final long UNKNOWN = 0;

  /** A cause, and after the colon its cure. */
  public static final String FOREIGN_PROC =
      "/proc shows the processes of another PID namespace: mount a /proc of this one, as unshare"
          + " --mount-proc does";

  private static final Path SELF = Path.of("/proc/self");

  private PidNamespace() {}

  /** Whether a pid means the same process in /proc as in a system call. */
  public static boolean ownsProc() {
    try {
      String status = Files.readString(SELF.resolve("status"), StandardCharsets.ISO_8859_1);
      // It has one pid for each namespace, from that of /proc down to that of the process.
      return !ProcessTree.field(status, "NSpid").contains("\t");
    } catch (IOException _) {
      return false;
    }
  }

  /** The namespace whose pids /proc shows. It is known only if it is that of this process. */
  public static long ofProc() {
    try {
      return ownsProc() ? (long) Files.getAttribute(SELF.resolve("ns/pid"), "unix:ino") : UNKNOWN;
    } catch (IOException _) {
      return UNKNOWN;
    }
  }

  /** The pid under which /proc shows this process. */
  public static long selfInProc() {
    try {
      return Long.parseLong(Files.readSymbolicLink(SELF).toString());
    } catch (IOException e) {
      throw new IllegalStateException(FOREIGN_PROC, e);
    }
  }
}
