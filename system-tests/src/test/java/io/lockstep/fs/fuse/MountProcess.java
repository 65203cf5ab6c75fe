package io.lockstep.fs.fuse;

import io.lockstep.core.Await;
import io.lockstep.core.ChildJvm;
import io.lockstep.system.rig.PageDrops;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * A process of its own that mounts a volume in memory, so that a test may do to its mounts whatever
 * an application may, and kill it. Confined to one thread.
 */
final class MountProcess implements AutoCloseable {

  private final List<Path> mountPoints = new ArrayList<>();
  private final Process process;
  private final BufferedReader output;
  private final List<String> said = new ArrayList<>();

  private MountProcess(List<String> arguments, Process process) {
    for (String argument : arguments) {
      if (argument.startsWith("/")) {
        mountPoints.add(Path.of(argument));
      }
    }
    this.process = process;
    this.output =
        new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
  }

  /** Starts it and waits until it is mounted. */
  static MountProcess start(String... arguments) throws IOException {
    return mounted(launch(arguments));
  }

  /** The same in a mount namespace of its own, which has no fusectl. */
  static MountProcess startInContainer(String... arguments) throws IOException {
    // Private copies of other mounts would keep those alive after their unmount.
    String hide =
        "umount -aicl -t fuse.lockstep,fuseblk.lockstep; mount -t tmpfs none /sys/fs/fuse && exec \"$@\"";
    return mounted(
        launch(
            List.of("unshare", "--mount", "--propagation=private", "sh", "-c", hide, "sh"),
            arguments));
  }

  /** A command that runs in the mount namespace of this process. */
  ProcessBuilder beside(String... words) {
    ProcessBuilder builder = new ProcessBuilder("nsenter", "--mount", "--target=" + process.pid());
    builder.command().addAll(List.of(words));
    return builder;
  }

  MountTable mounts() throws IOException {
    return MountTable.read(Path.of("/proc/" + process.pid() + "/mountinfo"));
  }

  private static MountProcess mounted(MountProcess started) throws IOException {
    if (!started.awaitLine(MemoryMount.READY)) {
      started.close();
      throw new IOException("not mounted: " + started.said);
    }
    return started;
  }

  /** Starts it only, with {@link MemoryMount}'s arguments, where all text is plain ASCII. */
  static MountProcess launch(String... arguments) throws IOException {
    return launch(List.of(), arguments);
  }

  private static MountProcess launch(List<String> wrapper, String... arguments) throws IOException {
    List<String> command = new ArrayList<>(wrapper);
    command.addAll(ChildJvm.command(MemoryMount.class, "-Xmx256m"));
    command.addAll(List.of(arguments));
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().put("LANG", "C");
    builder.environment().put("LC_ALL", "C");
    return new MountProcess(List.of(arguments), builder.start());
  }

  private boolean awaitLine(String start) throws IOException {
    for (String line = output.readLine(); line != null; line = output.readLine()) {
      said.add(line);
      if (line.startsWith(start)) {
        return true;
      }
    }
    return false;
  }

  /** Waits for its end; the exit code. */
  int awaitExit() throws IOException {
    awaitLine("\0");
    return Await.exit(process);
  }

  /** All lines that it wrote and that were waited for. */
  String said() {
    return String.join("\n", said);
  }

  static boolean isMounted(Path mountPoint) throws IOException {
    return Files.readString(Path.of("/proc/self/mountinfo")).contains(" " + mountPoint + " ");
  }

  /** How many threads of it have names that start like this. */
  long threads(String start) throws IOException {
    try (Stream<Path> tasks = Files.list(Path.of("/proc/" + process.pid() + "/task"))) {
      return tasks.filter(task -> name(task).startsWith(start)).count();
    }
  }

  /** Whether it waits in the kernel for a page that it wants to drop. */
  boolean isStuck() throws IOException {
    return PageDrops.isStuck(process.pid());
  }

  private static String name(Path task) {
    try {
      return Files.readString(task.resolve("comm"));
    } catch (IOException e) {
      return "ended";
    }
  }

  boolean isAlive() {
    return process.isAlive();
  }

  /** SIGTERM; what it says after that can still be read. */
  void terminate() {
    process.toHandle().destroy();
  }

  /** Whatever this does to a process, like {@link Posix#SIGSTOP}. */
  void signal(int signal) throws Posix.Failed {
    Posix.check("kill", Posix.C.kill((int) process.pid(), signal));
  }

  void kill() {
    Await.exit(process.destroyForcibly());
  }

  @Override
  public void close() throws IOException {
    process.destroyForcibly();
    for (Path mountPoint : mountPoints) {
      while (isMounted(mountPoint)) {
        if (!Mounter.unmount(mountPoint, true, Await.DEADLINE_NS)) {
          throw new IOException(mountPoint + " cannot be unmounted");
        }
      }
    }
  }
}
