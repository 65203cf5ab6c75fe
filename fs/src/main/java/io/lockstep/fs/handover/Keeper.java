package io.lockstep.fs.handover;

import static io.lockstep.linux.MountCalls.MOUNTS;
import static io.lockstep.linux.ProcessCalls.PROCESSES;

import io.lockstep.fs.fuse.FuseControl;
import io.lockstep.fs.fuse.SyncDevice;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import jnr.constants.platform.linux.Fcntl;
import jnr.constants.platform.linux.WaitFlags;

/**
 * The shell process that holds a mount's connection and starts its successors ({@code keeper.sh}).
 * It gives up, and programs get errors, if no successor serves within 30 s, or three in a row end
 * before they have served for a minute; an upgrade begins that count anew. If it is killed, the
 * mount's process starts another one ({@link KeeperWatch}). SIGTERM ends the whole mount: the
 * keeper kills a successor that does not serve yet, passes the signal to the process that does, and
 * ends after it.
 *
 * <p>It reads lines from a pipe, which only its user and root can open:
 *
 * <pre>
 *   serving PID        the successor has taken over
 *   waiting PID        the successor waits for a master, and gets its 30 s again
 *   upgrade PROGRAM    start a successor now, with another program
 * </pre>
 *
 * <p>Immutable.
 */
public record Keeper(ProcessHandle process) {
  /** The keeper takes this name when it is ready. */
  private static final String NAME = "lockstep-keeper";

  private static final long START_NS = TimeUnit.SECONDS.toNanos(10);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(2);
  private static final int F_SETFD = Fcntl.F_SETFD.intValue();
  private static final int WNOHANG = WaitFlags.WNOHANG.intValue();

  /**
   * Starts the keeper of this process, in a session of its own. The JDK cannot pass descriptors to
   * a child.
   */
  static Keeper start(int device, StateMemory memory, List<String> program, List<String> arguments)
      throws IOException {
    // The script is in the environment, so that ps(1) does not show all of it.
    List<String> words =
        new ArrayList<>(List.of("setsid", "bash", "-c", "eval \"$LOCKSTEP_KEEPER\"", NAME));
    words.add(Long.toString(memory.server().get()));
    List<Integer> devices = new ArrayList<>(SyncDevice.descriptors(memory.syncNotes()));
    devices.add(device);
    words.add(devices.stream().map(String::valueOf).collect(Collectors.joining(" ")));
    words.add(Integer.toString(memory.descriptor()));
    words.add(FuseControl.abortFile(memory.connection().get()).toString());
    words.add(line(program));
    words.addAll(arguments);
    devices.forEach(each -> MOUNTS.fcntl(each, F_SETFD, 0));
    int[] pid = {0};
    int errno =
        PROCESSES.posix_spawnp(
            pid, words.getFirst(), 0, 0, words.toArray(String[]::new), environment());
    if (errno != 0) {
      throw new IOException(
          "the keeper of the mount needs setsid, which fails with errno " + errno);
    }
    Keeper keeper = new Keeper(ProcessHandle.of(pid[0]).orElseThrow());
    for (long startNs = System.nanoTime(); !keeper.isReady(); LockSupport.parkNanos(POLL_NS)) {
      if (keeper.hasEnded() || System.nanoTime() - startNs > START_NS) {
        keeper.process.destroyForcibly();
        throw new IOException("the keeper of the mount did not start: it needs bash");
      }
    }
    return keeper;
  }

  /** The keeper that has started this process. */
  static Keeper parent() throws IOException {
    Keeper keeper = new Keeper(ProcessHandle.current().parent().orElseThrow());
    if (!keeper.isReady()) {
      throw new IOException("the keeper of the mount has ended: mount it again");
    }
    return keeper;
  }

  private static String[] environment() throws IOException {
    List<String> all = new ArrayList<>();
    System.getenv().forEach((name, value) -> all.add(name + "=" + value));
    try (InputStream script = Keeper.class.getResourceAsStream("keeper.sh")) {
      all.add("LOCKSTEP_KEEPER=" + new String(script.readAllBytes(), StandardCharsets.UTF_8));
    }
    return all.toArray(String[]::new);
  }

  private static String line(List<String> program) throws IOException {
    if (program.stream().anyMatch(word -> word.contains("\t") || word.contains("\n"))) {
      throw new IOException(
          "a keeper cannot start a program with a tab or newline in its path: " + program);
    }
    return String.join("\t", program);
  }

  /** Also removes the zombie of a keeper that this process has started. */
  boolean hasEnded() {
    if (process.isAlive()) {
      PROCESSES.waitpid((int) process.pid(), 0, WNOHANG);
    }
    return !process.isAlive() || Takeover.hasEnded(process.pid());
  }

  private boolean isReady() throws IOException {
    return Files.readString(file("comm")).strip().equals(NAME);
  }

  /**
   * Starts a successor, unless one is starting already. Does not wait.
   *
   * @param program words for env(1)
   */
  public void upgrade(List<String> program) throws IOException {
    tell("upgrade " + line(program));
  }

  void onWaiting() throws IOException {
    tell("waiting " + ProcessHandle.current().pid());
  }

  void onServing() throws IOException {
    tell("serving " + ProcessHandle.current().pid());
  }

  private void tell(String line) throws IOException {
    Files.writeString(file("fd/0"), line + "\n", StandardOpenOption.WRITE);
  }

  private Path file(String name) {
    return Path.of("/proc/" + process.pid(), name);
  }
}
