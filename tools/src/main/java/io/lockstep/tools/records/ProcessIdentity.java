package io.lockstep.tools.records;

import com.fasterxml.jackson.annotation.JsonIgnore;
import io.lockstep.fs.kernel.PidNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;

/**
 * Identifies a process by its pid and start time, so that a later process with the same pid is
 * never mistaken for it. Immutable.
 *
 * @param pid the process id, as /proc shows it
 * @param startTicks field 22 of {@code /proc/PID/stat}: clock ticks from boot to the start
 * @param boot the id of the boot in which the process started
 */
public record ProcessIdentity(long pid, long startTicks, String boot) {
  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");
  private static final int STATE_INDEX = 0;
  private static final int FLAGS_INDEX = 6;
  private static final int THREADS_INDEX = 17;
  private static final int START_TICKS_INDEX = 19;
  private static final long PF_KTHREAD = 0x200000;
  private static final int EXEC_LOOKS = 100;
  private static final long LOOK_NS = 5_000_000;

  public static ProcessIdentity current() {
    long pid = PidNamespace.selfInProc();
    return of(pid)
        .orElseThrow(() -> new IllegalStateException("no readable /proc/" + pid + "/stat"));
  }

  /**
   * The process that has this pid in /proc now; empty if there is none, or only a zombie. The pid
   * of a child is the same there only if {@link PidNamespace#ownsProc}.
   */
  public static Optional<ProcessIdentity> of(long pid) {
    return of(pid, EXEC_LOOKS);
  }

  private static Optional<ProcessIdentity> of(long pid, int looks) {
    try {
      String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
      // The name in parentheses may contain anything, so parse the fields after it.
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
      if (fields[STATE_INDEX].equals("Z") || fields[STATE_INDEX].equals("X")) {
        if (looks > 0 && !fields[THREADS_INDEX].equals("1")) {
          // While a process starts itself again, its first thread is a zombie for a moment.
          LockSupport.parkNanos(LOOK_NS);
          return of(pid, looks - 1);
        }
        return Optional.empty();
      }
      if ((Long.parseLong(fields[FLAGS_INDEX]) & PF_KTHREAD) != 0) {
        // Under the /proc of the host, version 0.5 has recorded threads of the kernel as itself.
        return Optional.empty();
      }
      return Optional.of(
          new ProcessIdentity(
              pid, Long.parseLong(fields[START_TICKS_INDEX]), Files.readString(BOOT_ID).trim()));
    } catch (NoSuchFileException _) {
      return Optional.empty();
    } catch (IOException _) {
      // The process ended between open and read (ESRCH).
      return Optional.empty();
    }
  }

  @JsonIgnore
  public boolean isAlive() {
    return of(pid).filter(this::equals).isPresent();
  }

  /** Whether SIGSTOP or a debugger has stopped this process. */
  @JsonIgnore
  public boolean isSuspended() {
    try {
      String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
      char state = stat.charAt(stat.lastIndexOf(')') + 2);
      return isAlive() && (state == 'T' || state == 't');
    } catch (IOException _) {
      return false;
    }
  }

  /** Empty if this process has ended, or if a signal to its pid would reach another. */
  public Optional<ProcessHandle> handle() {
    return PidNamespace.ownsProc() && isAlive() ? ProcessHandle.of(pid) : Optional.empty();
  }

  /** Sends SIGTERM. Returns false if this process has ended, even if another one has its pid. */
  public boolean terminate() {
    return handle().map(ProcessHandle::destroy).orElse(false);
  }

  /** Sends SIGCONT if this process is suspended, because it could not end before. */
  public void resume() throws IOException {
    if (isSuspended() && handle().isPresent()) {
      // The shell has this command built in. A fresh Debian has no such program.
      new ProcessBuilder("sh", "-c", "kill -CONT " + pid).start();
    }
  }

  /** Sends SIGKILL. Returns false if this process has ended, even if another one has its pid. */
  public boolean kill() {
    return handle().map(ProcessHandle::destroyForcibly).orElse(false);
  }

  @Override
  public String toString() {
    return pid + " " + startTicks + " " + boot;
  }
}
